/** Nodes that answer, start, or are none. */
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { create, toBinary } from '@bufbuild/protobuf'
import { ErrorDetailSchema, encodeDetails } from '@millrace/proto'
import { afterEach, expect, test } from 'vitest'
import { clusterTarget } from './cluster-target.ts'
import { describeCluster, nodeStatus } from './node-api.ts'
import { createTopic } from './topic-api.ts'

const servers: Server[] = []
afterEach(async () => {
  await Promise.all(servers.splice(0).map(server => new Promise(resolve => server.close(resolve))))
})

async function listening(answer: RequestListener): Promise<string> {
  const server = createServer(answer)
  servers.push(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

function answering(status: number, body: object | string): Promise<string> {
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  return listening((_, response) => response.writeHead(status).end(text))
}

test('a node that waits to be let in is passed over: another one answers', async () => {
  const error = {
    code: 'NO_LEADER',
    message: 'the node waits until the cluster admits it; try again',
    outcome: 'not_stored',
  }
  const starting = await answering(503, { error })
  await expect(nodeStatus(starting)).rejects.toMatchObject({
    code: 'NO_LEADER',
    outcome: 'not_stored',
    retryable: true,
  })
  const running = await answering(200, { clusterId: 'c' })
  expect(await describeCluster(clusterTarget([starting, running]))).toMatchObject({ clusterId: 'c' })
})

test.each([
  [503, { status: 'down' }],
  [200, '<html>Welcome</html>'],
])('another program that answers with %i is no node', async (status, body) => {
  const other = await answering(status, body)
  await expect(describeCluster(clusterTarget([other]))).rejects.toThrow(
    `is not a Millrace node: it answered with status ${status}`,
  )
})

test('a change whose answer is lost is not made again on another node', async () => {
  const calls: string[] = []
  const node = (isCutOff: boolean): RequestListener => {
    return (request, response) => {
      const method = request.url?.split('/').at(-1) ?? ''
      calls.push(method)
      if (isCutOff && method === 'CreateTopic') request.socket.destroy()
      else response.end('{}')
    }
  }
  const urls = [await listening(node(true)), await listening(node(false))]
  await expect(createTopic(clusterTarget(urls), { name: 'orders' })).rejects.toMatchObject({
    code: 'CONNECTION_LOST',
    outcome: 'unknown',
    message: `${urls[0]} does not answer, and may have applied the change: check before you retry`,
  })
  expect(calls).toEqual(['DescribeCluster', 'CreateTopic'])
})

test('a field that an older node does not know is reported with the remedy', async () => {
  const message =
    'the request cannot be decoded: cannot decode message millrace.v1alpha1.TopicConfig from JSON: key "keep" is unknown'
  const old = await answering(400, { error: { code: 'INVALID_ARGUMENT', message, outcome: 'not_stored' } })
  await expect(nodeStatus(old)).rejects.toMatchObject({
    code: 'UNSUPPORTED',
    outcome: 'not_stored',
    message: `${old} does not know keep yet; upgrade all nodes`,
  })
})

test('the details of a refusal keep their types', async () => {
  const details = { topic: '123', partitions: 3 }
  const detail = create(ErrorDetailSchema, { code: 'UNKNOWN_PARTITION', ...encodeDetails(details) })
  const value = Buffer.from(toBinary(ErrorDetailSchema, detail)).toString('base64')
  const node = await answering(404, { details: [{ type: ErrorDetailSchema.typeName, value }] })
  await expect(nodeStatus(node)).rejects.toMatchObject({ code: 'UNKNOWN_PARTITION', details })
})

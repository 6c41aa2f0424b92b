// @module-tag slow
/** Workers behind proxies that pass calls on and no streams. */
import http from 'node:http'
import http2 from 'node:http2'
import type { AddressInfo, Server } from 'node:net'
import { type Broker, startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

let broker: Broker
let proxy: Server

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
})
afterEach(async () => {
  proxy.close()
  await broker.close()
})

/** Sends a whole request on over HTTP/1.1, as nginx does. */
function passOn(request: http.IncomingMessage | http2.Http2ServerRequest, response: http.ServerResponse): void {
  const headers = Object.entries(request.headers).filter(([name]) => !name.startsWith(':'))
  const send = (chunks: readonly Buffer[]): void => {
    const onward = http.request(`${broker.url}${request.url}`, {
      method: request.method ?? 'POST',
      headers: Object.fromEntries(headers),
    })
    onward.on('response', answer => {
      const { connection: _, 'transfer-encoding': __, 'keep-alive': ___, ...rest } = answer.headers
      response.writeHead(answer.statusCode!, rest)
      answer.pipe(response)
    })
    onward.on('error', () => response.destroy()).end(Buffer.concat(chunks))
  }
  // A worker that gives up leaves a request without an end.
  request.toArray().then(send, () => response.destroy())
}

test.each([
  ['HTTP/1.1', () => http.createServer(passOn)],
  [
    'HTTP/2, and waits for the end of a request',
    () => http2.createServer((request, response) => passOn(request, response as unknown as http.ServerResponse)),
  ],
])('a worker behind one that speaks %s ends, and names what works there', async (_, createProxy) => {
  proxy = createProxy()
  await new Promise<void>(resolve => proxy.listen(0, '127.0.0.1', resolve))
  const { port } = proxy.address() as AddressInfo
  await using client = connect(`http://127.0.0.1:${port}`, { routing: 'any' })
  const jobs = client.topic('jobs', { value: text })
  await jobs.append({ value: 'a' })
  const { finished } = jobs.consume({ group: 'g' }).run(() => undefined)
  await expect(finished).rejects.toMatchObject({
    code: 'UNSUPPORTED',
    message: expect.stringContaining('POST /v1/topics/jobs/groups/g/take'),
  })
})

// Nodes that are there and do not answer, as behind a broken network. One attempt may never end here, so that only the
// time limit of the whole call can end it.
import { type AddressInfo, createServer, type Server } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { connect, text } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { nodeDial } from '../transport/node-dial.ts'
import { connect as connectWeb } from '../web.ts'

const LIMITS = { attemptTimeoutMs: 1e9, appendTimeoutMs: 100, connectTimeoutMs: 100, closeTimeoutMs: 100 }

let silent: Server[] = []
let urls: string[] = []
beforeEach(async () => {
  silent = Array.from({ length: 2 }, () => createServer(socket => void socket.on('error', () => {}).resume()))
  await Promise.all(silent.map(server => new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))))
  urls = silent.map(server => `http://127.0.0.1:${(server.address() as AddressInfo).port}`)
})
afterEach(() => {
  for (const server of silent) server.close()
})

const unreachable = (limit: string) => ({
  code: 'UNREACHABLE',
  outcome: 'not_stored',
  message: expect.stringContaining(`no broker answers within ${limit} (100): ${urls[0]}`),
})

test.each([
  ['Node', connect],
  ['browsers', connectWeb],
])('calls end in time where no node answers, in %s', async (_, connectHere) => {
  await using client = connectHere(urls, LIMITS)
  const topic = client.topic('orders', { value: text })
  await expect(topic.append({ value: 'a' })).rejects.toMatchObject(unreachable('appendTimeoutMs'))
  await expect(topic.schedule({ value: 'a', delayMs: 1 })).rejects.toMatchObject(unreachable('appendTimeoutMs'))
  await expect(topic.read({ from: 'earliest' }).next()).rejects.toMatchObject(unreachable('connectTimeoutMs'))
  await expect(topic.read({ from: { last: 1 } }).next()).rejects.toMatchObject(unreachable('connectTimeoutMs'))
})

test.each([
  ['Node', connect],
  ['browsers', connectWeb],
])('a read ends in time where the node of the topic falls silent, in %s', async (_, connectHere) => {
  await using cluster = await FakeCluster.start({ orders: 1 }, { nodes: 1 })
  await using client = connectHere({ urls: cluster.urls, dial: nodeDial }, { ...LIMITS, appendTimeoutMs: 1e9 })
  const topic = client.topic('orders', { value: text })
  await topic.append({ value: 'a' })
  const from = { partition: 0, offset: 0 }
  // On a busy machine, a read may need several attempts to begin within the limit.
  const begin = async () => {
    const read = topic.read({ from, live: true })
    await read.next()
    return read
  }
  const begun = await vi.waitFor(begin, { timeout: 4_000 })
  const next = begun.next()
  cluster.isSilent = true
  await expect(topic.read({ from }).next()).rejects.toMatchObject({ code: 'UNREACHABLE' })
  // One that has begun waits for as long as it takes.
  await topic.append({ value: 'b' })
  expect((await next).value?.records.at(0)?.value).toBe('b')
  await begun.return()
})

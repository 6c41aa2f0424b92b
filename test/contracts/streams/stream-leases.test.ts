// @module-tag slow
/** Leases of streams on three nodes. */
import { startBroker } from '@millrace/broker'
import { connect, json, type Stream } from '@millrace/client'
import * as web from '@millrace/client/web'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

const LONG = { leaseMs: 600_000 }
const POLL = { timeout: 20_000 }
let nodes: readonly MemoryNode[]

beforeAll(async () => {
  nodes = await startMemoryNodes(3)
  await using client = connect(nodes[0]!.url)
  await client.topics.create('chats', { partitions: 1, keys: true })
  await nodes[0]!.cluster.lead('chats', 0, 2)
  return async () => void (await Promise.all(nodes.map(node => node.close())))
})

/** Its calls go to node 1, which does not lead. */
function newClient(open = connect) {
  const client = open(nodes[0]!.url, { routing: 'any' })
  onTestFinished(() => client.close())
  return { client, chats: client.topic('chats', { value: json<string>() }) }
}

async function follow(stream: Stream<string>): Promise<unknown[]> {
  const seen: unknown[] = []
  try {
    for await (const { value } of stream.read({ live: true })) seen.push(value)
  } catch (error) {
    seen.push((error as { code: string }).code)
  }
  return seen
}

const highWatermark = () => Math.max(...nodes.map(({ topics }) => topics.partition('chats', 0)!.core.highWatermark))

test('one of several callers creates the stream, and the others hold nothing', async () => {
  const handles = [1, 2, 3].map(() => newClient().chats.stream('once'))
  const made = (await Promise.all(handles.map(handle => handle.create(LONG)))).map(({ created }) => created)
  expect(made.toSorted()).toEqual([false, false, true])
  const [writer, other] = [handles[made.indexOf(true)]!, handles[made.indexOf(false)]!]
  await other[Symbol.asyncDispose]()
  await writer.close('all')
  await writer[Symbol.asyncDispose]()
  expect(await other.create(LONG)).toMatchObject({ created: false, closed: true, abandoned: false, bytes: 5 })
  expect([await follow(other), writer.signal.aborted]).toEqual([['all'], false])
})

test('a creation whose answer is lost still gets the lease', async () => {
  const send = fetch
  using spy = vi.spyOn(globalThis, 'fetch').mockImplementationOnce(async (...request) => {
    await send(...request)
    throw new TypeError('fetch failed')
  })
  await using answer = newClient(web.connect).chats.stream('lost')
  expect(await answer.create(LONG)).toMatchObject({ created: true })
  expect(spy.mock.calls.filter(([url]) => String(url).endsWith('CreateStream'))).toHaveLength(2)
})

test('disposal abandons the stream after its appends, for every kind of reader', async () => {
  const answer = newClient().chats.stream('disposed')
  await answer.create(LONG)
  const url = `${nodes[0]!.url}/v1/streams/chats/disposed`
  const [seen, events] = [follow(answer), await fetch(`${url}?offset=-1&live=sse`)]
  await Promise.all([answer.append('half'), answer[Symbol.asyncDispose]()])
  expect([await seen, answer.signal.aborted]).toEqual([['half', 'STREAM_ABANDONED'], true])
  expect(await events.text()).toContain('"streamClosed":true,"streamAbandoned":true')
  for (const method of ['GET', 'HEAD'])
    expect((await fetch(url, { method })).headers.get('stream-abandoned')).toBe('true')
})

test.for(['close', 'delete'] as const)('the signal of a silent writer fires when others %s its stream', async end => {
  const answer = newClient().chats.stream(end)
  const { signal } = answer
  await answer.create(LONG)
  await newClient().chats.stream(end)[end]()
  await expect.poll(() => signal.reason, POLL).toMatchObject({ code: 'STREAM_CLOSED' })
})

test('a new leader ends the lease of a dead writer unasked', async () => {
  const { client, chats } = newClient()
  await chats.stream('dead').create({ leaseMs: 1_000 })
  const before = highWatermark()
  await client.close()
  await nodes[0]!.cluster.lead('chats', 0, 3)
  await expect.poll(highWatermark, POLL).toBe(before + 1)
  expect(await newClient().chats.stream('dead').describe()).toMatchObject({ closed: true, abandoned: true })
})

test('renewals keep a stream open, and store nothing', async () => {
  await using alive = newClient().chats.stream('alive')
  await alive.create({ leaseMs: 3_000 })
  const { client, chats } = newClient()
  await chats.stream('younger').create({ leaseMs: 3_000 })
  const before = highWatermark()
  await client.close()
  expect(await follow(newClient().chats.stream('younger'))).toEqual(['STREAM_ABANDONED'])
  expect([(await alive.describe()).closed, highWatermark()]).toEqual([false, before + 1])
})

test('a writer that closes after the end of its lease learns that its stream was abandoned', async () => {
  const send = fetch
  using _spy = vi
    .spyOn(globalThis, 'fetch')
    .mockImplementation((url, init) =>
      String(url).endsWith('RenewLeases') ? Promise.reject(new TypeError('fetch failed')) : send(url, init),
    )
  const [answer, other] = [newClient(web.connect).chats.stream('late'), newClient().chats.stream('late')]
  await answer.create({ leaseMs: 1_000 })
  expect(await follow(other)).toEqual(['STREAM_ABANDONED'])
  await expect(answer.close()).rejects.toMatchObject({ code: 'STREAM_CLOSED' })
  expect(answer.signal.aborted).toBe(true)
  for (const change of [() => answer.append('late'), () => answer.close()])
    await expect(change()).rejects.toMatchObject({ code: 'STREAM_CLOSED' })
  await other.close()
})

test('disposal abandons the stream also during its creation, and after a failed close', async () => {
  const { chats } = newClient()
  const [early, failed] = [chats.stream('early'), chats.stream('failed')]
  await Promise.all([early.create(LONG), early[Symbol.asyncDispose](), failed.create(LONG)])
  await expect(failed.close(undefined, { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'CANCELLED' })
  expect([early.signal.aborted, failed.signal.aborted]).toEqual([true, true])
  await failed[Symbol.asyncDispose]()
  for (const stream of [early, failed]) expect(await stream.describe()).toMatchObject({ abandoned: true })
})

test('the signal fires when the token of a silent writer is refused for a whole lease', async () => {
  const answer = newClient(web.connect).chats.stream('refused')
  await answer.create({ leaseMs: 1_000 })
  const refuse = async () => Response.json({ code: 'unauthenticated', message: 'expired' }, { status: 401 })
  using _spy = vi.spyOn(globalThis, 'fetch').mockImplementation(refuse)
  await expect.poll(() => answer.signal.reason, POLL).toMatchObject({ code: 'UNAUTHENTICATED' })
})

test('advanceTime ends the lease of a writer that has ended, and not that of a live one', async () => {
  await using broker = await startBroker({ topics: { chats: { partitions: 1, keys: true } } })
  await using client = connect(broker)
  const writer = connect(broker)
  const [dead, live] = ['dead', 'live'].map(name => client.topic('chats', { value: json<string>() }).stream(name))
  await live!.create(LONG)
  await writer.topic('chats', { value: json<string>() }).stream('dead').create(LONG)
  await writer.close()
  await broker.advanceTime(LONG.leaseMs / 2)
  expect(await dead!.describe()).toMatchObject({ closed: false })
  await broker.advanceTime(LONG.leaseMs)
  expect(await dead!.describe()).toMatchObject({ closed: true, abandoned: true })
  expect(await live!.describe()).toMatchObject({ closed: false })
})

import { type Client, ConnectError, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { ErrorDetailSchema, Format, LogService, type ReadPartitionsResponse } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

const PARTITIONS = 8

let nodes: readonly MemoryNode[]
let log: readonly Client<typeof LogService>[]

beforeEach(async () => start(2))
afterEach(async () => {
  await Promise.all(nodes.map(node => node.close()))
})

async function start(count: number, flags: Record<string, unknown> = {}): Promise<void> {
  if (nodes !== undefined) await Promise.all(nodes.map(node => node.close()))
  nodes = await startMemoryNodes(count, flags)
  // HTTP/1.1, like browsers without TLS.
  log = nodes.map(({ url }) =>
    createClient(LogService, createConnectTransport({ baseUrl: url, httpVersion: '1.1', acceptCompression: [] })),
  )
  await nodes[0]!.topics.create({ name: 'demo', config: { partitions: PARTITIONS }, ifNotExists: false })
}

async function append(partition: number, ...values: string[]): Promise<void> {
  const records = values.map(value => ({ value, key: null, createTime: 1 }))
  const { bytes } = encodeRecordSet(records, { codec: 'none' })
  await log[0]!.append({ topic: 'demo', partition, body: { case: 'recordSet', value: bytes } })
}

const all = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition }))

/** A short description of a message: `3:records 2`. */
function brief({ partition, event }: ReadPartitionsResponse): string {
  if (event.case === 'failed') return `${partition}:${event.value.code}`
  if (event.case !== 'read') return `${partition}:${event.case}`
  const { event: read } = event.value
  return `${partition}:${read.case}${read.case === 'records' ? ` ${read.value.records.length}` : ''}`
}

async function collect(events: AsyncIterable<ReadPartitionsResponse>): Promise<string[]> {
  const seen: string[] = []
  for await (const event of events) seen.push(brief(event))
  return seen
}

async function refusal(events: AsyncIterable<ReadPartitionsResponse>) {
  const error = await collect(events).then(() => undefined, ConnectError.from)
  return error?.findDetails(ErrorDetailSchema)[0]
}

test('reads all partitions to their ends, including those that another node leads', async () => {
  for (const { partition } of all) await append(partition, 'a', 'b')
  const seen = await collect(log[0]!.readPartitions({ topic: 'demo', partitions: all, format: Format.RECORDS }))
  for (const { partition } of all) {
    const own = seen.filter(text => text.startsWith(`${partition}:`))
    // Records are decoded by the node that was called.
    expect(own).toEqual([`${partition}:subscribed`, `${partition}:records 2`, `${partition}:ended`])
  }
})

test('a partition that fails does not stop the others', async () => {
  for (const { partition } of all) await append(partition, 'a')
  nodes[0]!.cluster.halt('demo', 3)
  const halted = () => nodes.map(({ topics }) => topics.partition('demo', 3)!.core.readRefusal?.code)
  await expect.poll(halted).toEqual(['PARTITION_HALTED', 'PARTITION_HALTED'])
  const offset = { position: { case: 'offset' as const, value: 9n } }
  const partitions = all.map(({ partition }) =>
    [3, 5].includes(partition) ? { partition, from: offset } : { partition },
  )
  const seen = await collect(
    log[0]!.readPartitions({ topic: 'demo', partitions, anyReplica: true, format: Format.RECORDS }),
  )
  expect(seen).toContain('3:PARTITION_HALTED')
  expect(seen).toContain('5:OFFSET_OUT_OF_RANGE')
  expect(seen.filter(text => text.endsWith('records 1'))).toHaveLength(PARTITIONS - 2)
  expect(seen.filter(text => text.endsWith('ended'))).toHaveLength(PARTITIONS - 2)
})

test('a partition without a leader does not delay the others', async () => {
  await append(0, 'a')
  vi.spyOn(nodes[0]!.topics.partition('demo', 1)!.core, 'leaderNode', 'get').mockReturnValue(0)
  const stop = new AbortController()
  const partitions = [{ partition: 1 }, { partition: 0 }]
  const events = log[0]!.readPartitions({ topic: 'demo', partitions }, { signal: stop.signal })[Symbol.asyncIterator]()
  expect([(await events.next()).value, (await events.next()).value].map(brief)).toEqual(['0:subscribed', '0:frames'])
  stop.abort()
  await expect(events.next()).rejects.toThrow()
  await expect.poll(() => nodes[0]!.context.counters.readStreams).toBe(0)
})

test('a live read continues in all partitions, and sends keep-alive messages', async () => {
  await start(1, { readIdleMs: '100ms' })
  const stop = new AbortController()
  const request = { topic: 'demo', partitions: all, live: true, format: Format.RECORDS }
  const events = log[0]!.readPartitions(request, { signal: stop.signal })[Symbol.asyncIterator]()
  for (const _ of all) expect(brief((await events.next()).value)).toMatch(/subscribed/)
  expect(nodes[0]!.context.counters.readStreams).toBe(PARTITIONS)
  expect(brief((await events.next()).value)).toMatch(/idle/)
  for (const partition of [6, 2]) {
    await append(partition, 'a')
    let next = brief((await events.next()).value)
    while (next.endsWith('idle')) next = brief((await events.next()).value)
    expect(next).toBe(`${partition}:records 1`)
  }
  nodes[0]!.stop.abort()
  await expect(events.next().then(({ value }) => events.next().then(() => value))).rejects.toThrow(/stopping/)
})

test('partitions take turns, and share one buffer for a slow reader', { tags: ['slow'] }, async () => {
  await start(1)
  const value = 'x'.repeat(400_000)
  for (const partition of [0, 1, 2]) for (let i = 0; i < 20; i++) await append(partition, value)
  await append(3, 'a')
  const partitions = all.slice(0, 4)
  const order: number[] = []
  let sentAtStart = 0
  for await (const { partition, event } of log[0]!.readPartitions({ topic: 'demo', partitions })) {
    if (event.case !== 'read' || event.value.event.case !== 'frames') continue
    order.push(partition)
    if (order.length > 1) continue
    for (let later = 0; later < 20; later++) await append(4, 'a')
    sentAtStart = nodes[0]!.context.counters.bytesRead
  }
  // The sockets and the read buffer hold part of the 24 MB: the kernel buffers up to 10 MB per socket.
  expect(sentAtStart).toBeLessThan(16_000_000)
  expect(order.indexOf(3)).toBeLessThan(8)
  expect(order).toHaveLength(61)
  for (const partition of [0, 1, 2]) expect(order.slice(0, 8)).toContain(partition)
})

test('errors that concern all partitions fail the call', async () => {
  const read = (topic: string, partitions: readonly { partition: number }[]) =>
    refusal(log[0]!.readPartitions({ topic, partitions: [...partitions] }))
  expect(await read('nope', all)).toMatchObject({ code: 'UNKNOWN_TOPIC' })
  expect(await read('demo', [])).toMatchObject({ code: 'INVALID_ARGUMENT' })
  expect(await read('demo', [{ partition: 1 }, { partition: 1 }])).toMatchObject({ code: 'INVALID_ARGUMENT' })
  expect(await read('demo', [{ partition: 8 }])).toMatchObject({ code: 'UNKNOWN_PARTITION' })
  await start(1, { 'limits.readStreamsMax': 7 })
  expect(await read('demo', all)).toMatchObject({ code: 'THROTTLED', details: { limit: 'limits.readStreamsMax' } })
})

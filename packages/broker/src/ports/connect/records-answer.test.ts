// @module-tag slow
/** Large answers of GetRecords and SearchRecords, from three nodes with a small budget. */
import { createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node'
import { ConsoleService, LogService, type OffsetRange, TopicService } from '@millrace/proto'
import { encodeRecordSet, FrameCodec } from '@millrace/record'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

const VALUE_BYTES = 200_000
let nodes: readonly MemoryNode[]

async function fill(topic: string, partitions: number, records: number, bytes: number): Promise<void> {
  await nodes[0]!.topics.create({ name: topic, config: { partitions }, ifNotExists: false })
  for (let i = 0; i < records; i++) {
    const url = `${nodes[0]!.url}/v1/topics/${topic}/records?partition=${i % partitions}`
    expect((await fetch(url, { method: 'POST', body: Buffer.alloc(bytes, 65 + i) })).status).toBe(200)
  }
}

beforeAll(async () => {
  nodes = await startMemoryNodes(3, { 'limits.heldBytesMax': '32MiB' })
  await fill('scans', 3, 15, VALUE_BYTES)
})
afterAll(async () => {
  await Promise.all(nodes.map(node => node.close()))
})

const TRANSPORTS: Readonly<Record<string, (baseUrl: string) => Transport>> = {
  binary: baseUrl => createConnectTransport({ baseUrl, httpVersion: '2' }),
  JSON: baseUrl => createConnectTransport({ baseUrl, httpVersion: '1.1', useBinaryFormat: false }),
  gRPC: baseUrl => createGrpcTransport({ baseUrl }),
  'gRPC-Web': baseUrl => createGrpcWebTransport({ baseUrl, httpVersion: '1.1' }),
}
const consoleOf = (transport: string) => createClient(ConsoleService, TRANSPORTS[transport]!(nodes[0]!.url))

/** Three of each partition, and one that is not there. */
const PLACES = [0, 1, 2].flatMap(partition => [0n, 1n, 99n, 2n].map(offset => ({ partition, offset })))

test.each(Object.keys(TRANSPORTS))('%s: the answer has all records that are there, from all nodes', async transport => {
  const { records } = await consoleOf(transport).getRecords({ topic: 'scans', records: PLACES })
  const values = records.map(({ record }) => [record!.value![0]! - 65, record!.value!.length])
  expect(values).toEqual([0, 3, 6, 1, 4, 7, 2, 5, 8].map(n => [n, VALUE_BYTES]))
  const { lines } = await consoleOf(transport).getRecords({ topic: 'scans', records: PLACES, asLines: true })
  expect(lines.map(line => (JSON.parse(line) as { offset: number }).offset)).toEqual([0, 1, 2, 0, 1, 2, 0, 1, 2])
  expect(await consoleOf(transport).getRecords({ topic: 'scans' })).toMatchObject({ records: [], lines: [] })
  const wrong = consoleOf(transport).getRecords({ topic: 'scans', records: [...PLACES, { partition: 3 }] })
  await expect(wrong).rejects.toThrow('not 3')
})

test.each(['binary', 'JSON'])('%s: records of a compressed batch come whole', async transport => {
  const topic = `packed-${transport}`
  await nodes[0]!.topics.create({ name: topic, config: { partitions: 2 }, ifNotExists: false })
  const values = Array.from({ length: 8 }, (_, n) => String(n).repeat(VALUE_BYTES))
  const inputs = values.map(value => ({ value, createTime: 1 }))
  const { bytes, codec } = encodeRecordSet(inputs, { codec: 'zstd' })
  expect(codec).toBe(FrameCodec.zstd)
  const log = createClient(LogService, TRANSPORTS.binary!(nodes[0]!.url))
  await log.append({ topic, partition: 1, body: { case: 'recordSet', value: bytes } })
  const places = values.map((_, offset) => ({ partition: 1, offset: BigInt(offset) }))
  const { records } = await consoleOf(transport).getRecords({ topic, records: places })
  expect(records.map(({ record }) => Buffer.from(record!.value!).toString())).toEqual(values)
})

test('more calls than the budget has room for take turns', async () => {
  const calls = Array.from({ length: 6 }, () => consoleOf('binary').getRecords({ topic: 'scans', records: PLACES }))
  for (const { records } of await Promise.all(calls)) expect(records).toHaveLength(9)
})

test('an answer whose records are removed while it is written does not pass for whole', async () => {
  await fill('removed', 1, 1, 1_000_000)
  const response = await fetch(`${nodes[0]!.url}/${ConsoleService.typeName}/GetRecords`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'removed', records: Array(40).fill({ offset: 0 }) }),
  })
  expect(Number(response.headers.get('content-length'))).toBeGreaterThan(40_000_000)
  await createClient(TopicService, TRANSPORTS.binary!(nodes[0]!.url)).deleteTopic({ name: 'removed' })
  await expect(response.arrayBuffer()).rejects.toThrow('terminated')
})

test('a search for whole values answers with a part of them, and goes on with the rest', async () => {
  const isThere = (partition: number): boolean =>
    nodes[0]!.topics.partition('scans', partition)?.core.highWatermark === 5
  await vi.waitUntil(() => [0, 1, 2].every(isThere), { interval: 5 })
  const found: number[] = []
  let ranges: OffsetRange[] = []
  do {
    const answer = await consoleOf('binary').searchRecords({ topic: 'scans', ranges, valueBytesMax: VALUE_BYTES })
    expect(answer.records.length).toBeLessThanOrEqual(11)
    found.push(...answer.records.map(({ record }) => record!.value![0]! - 65))
    ranges = answer.ranges
  } while (ranges.length > 0)
  expect(found.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 15 }, (_, n) => n))
})

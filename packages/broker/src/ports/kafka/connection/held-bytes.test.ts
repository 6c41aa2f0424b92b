/** What Kafka clients can make a node hold. */
import { gzipSync } from 'node:zlib'
import { APIS, type DraftOf, encodeBatch, KafkaError, type KafkaRecord } from '@millrace/kafka'
import { type ProtocolClient, packedBatch } from '@millrace/kafka/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { HeldBytes } from '../../../access/held-bytes.ts'
import { startKafkaPort } from '../../../testing/kafka-port.ts'
import { TIME_LIMITS } from './time-limits.ts'

const MIB = 1_048_576
const SHARE = 8 * MIB
const OPTIONS = { settings: { 'limits.heldBytesMax': 4 * SHARE }, topics: { t: { partitions: 1 } } }
const POLL = { timeout: 20_000, interval: 10 }
const HEARTBEAT = { groupId: 'g', generationId: 1, memberId: 'm' }

function record(bytes: number): KafkaRecord {
  return { timestamp: 5, key: null, value: Buffer.alloc(bytes), headers: [] }
}

async function produce(client: ProtocolClient, batches: readonly Uint8Array[]) {
  const topicData = [{ name: 't', partitionData: batches.map(records => ({ index: 0, records })) }]
  const { responses } = await client.ask(APIS.produce, { acks: -1, timeoutMs: 60_000, topicData })
  return responses[0]!.partitionResponses
}

function fetchOf(times: number = 1): DraftOf<typeof APIS.fetch.request> {
  const partitions = Array.from({ length: times }, () => ({ partition: 0, partitionMaxBytes: 2 ** 30 }))
  return { maxWaitMs: 100, minBytes: 1, maxBytes: 2 ** 30, topics: [{ topic: 't', partitions }] }
}

/** @returns what tells the most bytes that were held at one time from now on */
function watchPeak(): () => number {
  let peak = 0
  const { of } = HeldBytes.prototype
  const watched = function (this: HeldBytes, ...args: Parameters<typeof of>) {
    const timer = setInterval(() => {
      peak = Math.max(peak, this.bytes)
    }, 1)
    onTestFinished(() => clearInterval(timer))
    return of.apply(this, args)
  }
  HeldBytes.prototype.of = watched
  onTestFinished(() => {
    HeldBytes.prototype.of = of
  })
  return () => peak
}

function shortenStall(stallMs = 200): void {
  const before = { ...TIME_LIMITS }
  Object.assign(TIME_LIMITS, { stallMs, checkMs: 20 })
  onTestFinished(() => void Object.assign(TIME_LIMITS, before))
}

test('batches that grow are unpacked within the share, and stored in their order', { tags: ['slow'] }, async () => {
  const port = await startKafkaPort(OPTIONS)
  const peak = watchPeak()
  const batches = new Array<Uint8Array>(10).fill(packedBatch([record(1_000_000)], 'gzip', gzipSync))
  const callers = await Promise.all([1, 2, 3, 4].map(() => port.connect()))
  for (const answers of await Promise.all(callers.map(({ client }) => produce(client, batches)))) {
    const offsets = answers.map(({ baseOffset }) => baseOffset)
    expect(offsets).toEqual(offsets.filter(offset => offset >= 0).toSorted((a, b) => a - b))
  }
  expect(peak()).toBeGreaterThan(2 * MIB)
  expect(peak()).toBeLessThanOrEqual(SHARE + MIB)
  await vi.waitUntil(() => port.heldBytes() === 0, POLL)
})

test('a request whose list is larger than the share is stored', { tags: ['slow'] }, async () => {
  const port = await startKafkaPort({ ...OPTIONS, settings: { 'limits.heldBytesMax': MIB } })
  const { client } = await port.connect()
  const batches = new Array<Uint8Array>(2_100).fill(new Uint8Array(0)).fill(encodeBatch(0, [record(1)]), 0, 3)
  const [before, long] = await Promise.all([produce(client, batches.slice(0, 1)), produce(client, batches)])
  expect([...before, ...long.slice(0, 4)].map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2, 3, -1])
})

test('too many records, headers or bytes in a batch are refused', async () => {
  const { client } = await (await startKafkaPort(OPTIONS)).connect()
  const headers = new Array(2_000).fill({ name: '', value: null })
  const batches = [
    encodeBatch(0, new Array<KafkaRecord>(65_537).fill(record(0))),
    encodeBatch(0, [{ ...record(0), headers }]),
    new Uint8Array(5 * MIB),
  ]
  for (const { errorCode } of await produce(client, batches)) expect(errorCode).toBe(KafkaError.MESSAGE_TOO_LARGE)
})

test('an answer has a bound, however often a fetch names a partition', async () => {
  const { client } = await (await startKafkaPort(OPTIONS)).connect()
  await produce(client, [encodeBatch(0, [record(100_000)])])
  const { responses } = await client.ask(APIS.fetch, fetchOf(1_000), 12)
  expect(responses[0]!.partitions.filter(({ records }) => records!.length > 0)).toHaveLength(1)
})

test('consumers that take nothing have one answer each, and lose it when others lack room', {
  tags: ['slow'],
}, async () => {
  // The limit also holds for the client that takes its 5 MB, in this same process.
  shortenStall(1_500)
  const port = await startKafkaPort(OPTIONS)
  const peak = watchPeak()
  const { client } = await port.connect()
  await produce(client, new Array<Uint8Array>(5).fill(encodeBatch(0, [record(1_000_000)])))
  for (const deaf of await Promise.all([1, 2, 3].map(() => port.connect()))) {
    deaf.socket.pause()
    for (let i = 0; i < 100; i++) deaf.client.tell(APIS.fetch, fetchOf(), 12)
  }
  await client.ask(APIS.heartbeat, HEARTBEAT)
  await vi.waitUntil(() => port.lines.some(line => line.includes('no response was read')), POLL)
  const { responses } = await client.ask(APIS.fetch, fetchOf(), 12)
  expect(responses[0]!.partitions[0]!.records!.length).toBeGreaterThan(4_000_000)
  expect(peak()).toBeLessThanOrEqual(SHARE + 5 * MIB)
})

test('half a request counts with its announced size, lets small ones pass, and is ended', async () => {
  shortenStall()
  const port = await startKafkaPort(OPTIONS)
  const [half, { client }] = await Promise.all([port.connect(), port.connect()])
  TIME_LIMITS.stallMs = Number.POSITIVE_INFINITY
  half.socket.write(Buffer.from('0600000000', 'hex'))
  await vi.waitUntil(() => port.heldBytes() === 96 * MIB, POLL)
  await client.ask(APIS.heartbeat, HEARTBEAT)
  const stored = produce(client, [encodeBatch(0, [record(100_000)])])
  TIME_LIMITS.stallMs = 200
  await half.closed
  expect(await stored).toMatchObject([{ baseOffset: 0 }])
})

test('a connection that closes gives back all that it held', { tags: ['slow'] }, async () => {
  const port = await startKafkaPort(OPTIONS)
  const { client, socket } = await port.connect()
  await produce(client, new Array<Uint8Array>(4).fill(encodeBatch(0, [record(1_000_000)])))
  socket.pause()
  for (let i = 0; i < 20; i++) client.tell(APIS.fetch, fetchOf(200), 12)
  await vi.waitUntil(() => port.heldBytes() > MIB, POLL)
  socket.destroy()
  await vi.waitUntil(() => port.heldBytes() === 0, POLL)
})

test('what a sender without answers has sent before its end is stored', async () => {
  const port = await startKafkaPort({ ...OPTIONS, settings: { 'limits.heldBytesMax': 65_536 } })
  const { client, socket } = await port.connect()
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: encodeBatch(0, [record(20_000)]) }] }]
  for (let i = 0; i < 20; i++) client.tell(APIS.produce, { acks: 0, topicData })
  socket.end()
  const reader = await port.connect()
  const end = async (): Promise<number> => {
    const topics = [{ name: 't', partitions: [{ timestamp: -1 }] }]
    return (await reader.client.ask(APIS.listOffsets, { topics })).topics[0]!.partitions[0]!.offset
  }
  await vi.waitUntil(async () => (await end()) === 20, POLL)
})

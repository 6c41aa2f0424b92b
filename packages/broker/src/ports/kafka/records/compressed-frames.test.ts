/** Consumers get records compressed as their producer had sent them. */
import {
  APIS,
  COMPRESSIONS,
  type Compression,
  compressBatch,
  encodeBatch,
  KafkaError,
  openRecords,
  readBatch,
} from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import {
  FEATURE_LEVEL,
  FrameKind,
  framePayload,
  NO_PRODUCER,
  RecordSetBuilder,
  RecordSetReader,
  sealFrame,
  sealSparseFrame,
} from '@millrace/record'
import { FeatureLevels } from '@millrace/topics/changes'
import { expect, test, vi } from 'vitest'
import { startKafkaPort } from '../../../testing/kafka-port.ts'
import { appendBatchOf } from '../record-conversion.ts'
import { WorkMeter } from '../work-meter.ts'
import { CompressedFrames } from './compressed-frames.ts'

const orders = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `{"order":${i},"state":"${'open '.repeat(20)}"}`)

function batchOf(values: readonly string[], compression: Compression): Promise<Uint8Array> {
  const records = values.map(value => ({ timestamp: 5, key: null, value: Buffer.from(value), headers: [] }))
  return compressBatch(encodeBatch(0, records), compression, () => undefined)
}

async function produce(client: ProtocolClient, index: number, records: Uint8Array): Promise<void> {
  const topicData = [{ name: 'orders', partitionData: [{ index, records }] }]
  const { responses } = await client.ask(APIS.produce, { acks: -1, topicData })
  expect(responses[0]!.partitionResponses).toMatchObject([{ errorCode: KafkaError.NONE }])
}

async function fetched(client: ProtocolClient, partition: number, fetchOffset = 0, version = 12) {
  const topics = [{ topic: 'orders', partitions: [{ partition, fetchOffset, partitionMaxBytes: 1_048_576 }] }]
  const records = (await client.ask(APIS.fetch, { topics }, version)).responses[0]!.partitions[0]!.records!
  const batches = []
  for (let at = 0; at < records.length; at += batches.at(-1)!.length) batches.push(readBatch(records.subarray(at)))
  return { batches, bytes: records.length, compressions: [...new Set(batches.map(({ compression }) => compression))] }
}

test('each codec comes back, about as small as it came, and zstd only to clients that know it', {
  tags: ['slow'],
}, async () => {
  const port = await startKafkaPort({ topics: { orders: { partitions: COMPRESSIONS.length } } })
  const { client } = await port.connect()
  const values = orders(3_000)
  for (const [partition, compression] of COMPRESSIONS.entries()) {
    const sent = await batchOf(values, compression)
    await produce(client, partition, sent)
    const { batches, bytes, compressions } = await fetched(client, partition)
    expect(compressions).toEqual([compression])
    expect(bytes).toBeLessThan(1.5 * sent.length)
    const records = await Promise.all(batches.map(async batch => [...(await openRecords(batch, 2 ** 21))]))
    expect(records.flat().map(({ value }) => Buffer.from(value!).toString())).toEqual(values)
    const last = (await fetched(client, partition, 2_999)).batches
    expect(last.map(({ baseOffset, count }) => baseOffset + count)).toEqual([3_000])
    expect((await fetched(client, partition, 0, 9)).compressions).toEqual([
      compression === 'zstd' ? 'none' : compression,
    ])
  }
})

test('an answer ends at 16 MiB of records before their compression', { tags: ['slow'] }, async () => {
  const { client } = await (await startKafkaPort({ topics: { orders: { partitions: 1 } } })).connect()
  const batch = await batchOf(['0'.repeat(1_000_000)], 'zstd')
  for (let i = 0; i < 19; i++) await produce(client, 0, batch)
  expect((await fetched(client, 0)).batches).toHaveLength(17)
  expect((await fetched(client, 0, 17)).batches).toHaveLength(2)
})

test('below feature level 9 the compression is not stored', async () => {
  using _heard = vi.spyOn(FeatureLevels.prototype, 'nodes').mockImplementation(() => [
    { node: 1, known: FEATURE_LEVEL, holds: false },
    { node: 3, known: 8, holds: false },
  ])
  const { client } = await (await startKafkaPort({ topics: { orders: { partitions: 1 } } })).connect()
  await client.ask(APIS.metadata, { topics: null })
  await produce(client, 0, await batchOf(orders(10), 'gzip'))
  expect((await fetched(client, 0)).compressions).toEqual(['none'])
})

async function frameAt(index: number) {
  const { count, ...batch } = await appendBatchOf(readBatch(await batchOf(orders(10), 'lz4')), 0, new WorkMeter(), true)
  const body = {
    ...batch,
    kind: FrameKind.records,
    recordCount: count,
    producerId: NO_PRODUCER,
    producerEpoch: 0,
    sequence: 0,
  }
  return sealFrame(body, { group: 1, index, term: 1, baseOffset: 10 * index, timestamp: 0, previousChain: 0 })
}

test('other readers see the records as they do without the note', async () => {
  const records = [...new RecordSetReader(framePayload(await frameAt(1)))]
  expect(records.map(({ value }) => Buffer.from(value!).toString())).toEqual(orders(10))
})

test('a frame is compressed once for all readers, as long as it is among those used last', async () => {
  const frames = new CompressedFrames(10_000)
  const batchesAt = async (index: number) => frames.batchesOf(await frameAt(index), 'lz4')
  const frame = await frameAt(1)
  const [first, atTheSameTime] = await Promise.all([frames.batchesOf(frame, 'lz4'), frames.batchesOf(frame, 'lz4')])
  expect(atTheSameTime).toBe(first)
  const second = await batchesAt(2)
  for (let index = 3; index < 30; index++) {
    await batchesAt(index)
    expect(await batchesAt(1)).toBe(first)
  }
  const again = await batchesAt(2)
  expect(again).not.toBe(second)
  expect(again).toEqual(second)
})

test('a compacted frame is compressed again after a fold has changed it', async () => {
  const frames = new CompressedFrames()
  const valuesSent = async (values: readonly string[]): Promise<string[]> => {
    const builder = new RecordSetBuilder({ codec: 'none' })
    for (const value of values) builder.add({ key: null, value: Buffer.from(value), headers: [], createTime: 0 })
    const kept = { offsets: [...values.keys()], timestamps: values.map(() => 0), set: builder.build() }
    const frame = sealSparseFrame({ group: 1, first: 0, end: 3, timestamp: 0, ...kept })
    const [batch] = await frames.batchesOf(frame, 'lz4')
    return Array.from(await openRecords(readBatch(batch!.bytes), 1_000), ({ value }) => Buffer.from(value!).toString())
  }
  expect(await valuesSent(['stays', 'erased'])).toEqual(['stays', 'erased'])
  expect(await valuesSent(['stays'])).toEqual(['stays'])
})

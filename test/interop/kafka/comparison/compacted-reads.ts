/** Lets the server compact a topic, and reads it with kcat: the port's own decoder accepts only batches without gaps. */
import { sleep } from '@millrace/record/real-timers'
import { APIS, encodeBatch } from '../../../../packages/kafka/src/index.ts'
import { listRecords } from '../kcat.ts'
import type { Conversation } from './conversation.ts'

/** The least that both servers accept. */
export const SEGMENT_BYTES = 1_048_576

const name = 'state'
const FILLER = 'filler'
const timeoutMs = 60_000
/** Pairs of a key and a value. Compaction removes the first, a middle and the last record of a batch, and a whole batch. */
const BATCHES = [
  [
    ['a', '1'],
    ['b', '1'],
    ['c', '1'],
    ['d', '1'],
    ['e', '1'],
  ],
  [
    ['a', '2'],
    ['c', '2'],
  ],
  [
    ['a', '3'],
    ['c', null],
    ['e', ''],
    ['', '1'],
  ],
] as const

export async function askForCompactedRecords(server: Conversation, nowMs: number): Promise<void> {
  await server.createTopic(name)
  await configure(server, {
    'cleanup.policy': 'compact',
    'segment.bytes': String(SEGMENT_BYTES),
    'min.cleanable.dirty.ratio': '0',
  })
  for (const [at, batch] of BATCHES.entries()) await produce(server, batch, nowMs + at)
  await fillUntil(server, 6, nowMs + BATCHES.length)
  for (const offset of [0, 2, 4, 6, 8])
    await server.keep(`compacted records from ${offset}`, APIS.fetch, read(server, offset))
  const times = { 'the start': -2, 'a removed record': nowMs, 'a removed batch': nowMs + 1 }
  for (const [about, timestamp] of Object.entries(times)) {
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }]
    await server.ask(`${about} after compaction`, APIS.listOffsets, { replicaId: -1, topics })
  }
  await configure(server, { 'delete.retention.ms': '1' })
  // Kafka fixes the lifetime of a tombstone when it first compacts it, so the setting needs a new one.
  await produce(server, [['c', null]], nowMs + BATCHES.length)
  await fillUntil(server, 5, nowMs + BATCHES.length)
  await server.keep('compacted records without their tombstone', APIS.fetch, read(server, 0))
}

async function configure(server: Conversation, settings: Readonly<Record<string, string>>): Promise<void> {
  const configs = Object.entries(settings).map(([setting, value]) => ({ name: setting, configOperation: 0, value }))
  const resources = [{ resourceType: 2, resourceName: name, configs }]
  await server.ask(`${Object.keys(settings).join(', ')} for compaction`, APIS.incrementalAlterConfigs, { resources })
  await server.untilChangesAreKnown()
}

async function produce(
  server: Conversation,
  pairs: readonly (readonly [string, string | null])[],
  timestamp: number,
): Promise<void> {
  const records = pairs.map(([key, value]) => ({
    timestamp,
    key: Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
    headers: [{ name: 'h', value: Buffer.from(key) }],
  }))
  const topicData = [{ name, partitionData: [{ index: 0, records: encodeBatch(0, records) }] }]
  await server.client.ask(APIS.produce, { acks: -1, timeoutMs, topicData })
}

/** Neither server compacts its open segment. */
function fillUntil(server: Conversation, count: number, timestamp: number): Promise<void> {
  return server.until(`compaction has left ${count} records`, async () => {
    await produce(server, [[FILLER, 'x'.repeat(SEGMENT_BYTES / 4)]], timestamp)
    await sleep(1_000)
    return (await read(server, 0)).length <= count
  })
}

async function read(server: Conversation, offset: number): Promise<readonly string[]> {
  return (await listRecords([server.address], name, offset)).filter(line => !line.includes(FILLER))
}

/** Records are appended, fetched, found by their times, and deleted. */
import { crc32c } from '../../../../packages/kafka/src/batch/crc32c.ts'
import { APIS, COMPRESSIONS, compressBatch, encodeBatch, KafkaError } from '../../../../packages/kafka/src/index.ts'
import type { Conversation } from './conversation.ts'

const MINUTE_MS = 60_000
const timeoutMs = 60_000

function batchAt(...times: readonly number[]): Uint8Array {
  return encodeBatch(
    0,
    times.map(timestamp => ({ timestamp, key: null, value: Buffer.from('a value '.repeat(9)), headers: [] })),
  )
}

function produce(server: Conversation, about: string, place: string, records: Uint8Array, version?: number, acks = -1) {
  const [name, index = '0'] = place.split('/')
  const topicData = [{ name: name!, partitionData: [{ index: Number(index), records }] }]
  return server.ask(about, APIS.produce, { acks, timeoutMs, topicData }, version)
}

function fetch(server: Conversation, about: string, place: string, fetchOffset: number, version = 12) {
  const [topic, partition = '0'] = place.split('/')
  const partitions = [{ partition: Number(partition), fetchOffset, partitionMaxBytes: 1_048_576 }]
  return server.ask(about, APIS.fetch, { topics: [{ topic: topic!, partitions }] }, version)
}

function offsetAt(server: Conversation, about: string, name: string, timestamp: number, version?: number) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }]
  return server.ask(about, APIS.listOffsets, { replicaId: -1, topics }, version)
}

export async function askAboutRecords(server: Conversation, nowMs: number): Promise<void> {
  await askToAppend(server, nowMs)
  await askToFetch(server)
  await askWithCompression(server, nowMs)
  await askWithSequences(server, nowMs)
  await askForTimes(server, nowMs)
  await askToDelete(server)
}

async function askToAppend(server: Conversation, nowMs: number): Promise<void> {
  await server.createTopic('records', 2)
  const empty = new Uint8Array(0)
  const headers = [
    { name: 'a', value: null },
    { name: 'a', value: empty },
    { name: 'ü', value: Buffer.from('b') },
  ]
  const parts = encodeBatch(0, [
    { timestamp: nowMs, key: empty, value: null, headers },
    { timestamp: nowMs - 1, key: Buffer.from('key'), value: empty, headers: [] },
  ])
  await produce(server, 'keys, headers and absent values', 'records', parts)
  await produce(server, 'version 3', 'records', batchAt(nowMs), 3)
  await produce(server, 'acks=1', 'records', batchAt(nowMs), 8, 1)
  await produce(server, 'acks=2', 'records/1', batchAt(nowMs), 8, 2)
  await produce(server, 'an unknown topic', 'unknown', batchAt(nowMs))
  await produce(server, 'an unknown partition', 'records/7', batchAt(nowMs))
  await produce(server, 'a wrong checksum', 'records', Buffer.from(batchAt(nowMs)).fill(0, 17, 21))
  await produce(server, 'two batches', 'records', Buffer.concat([batchAt(nowMs), batchAt(nowMs)]))
  const large = encodeBatch(0, [{ timestamp: nowMs, key: null, value: new Uint8Array(1_100_000), headers: [] }])
  await produce(server, 'a record that is too large', 'records', large)
  await server.createTopic('future')
  await produce(server, 'a time that is a day ahead', 'future', batchAt(nowMs + 1_440 * MINUTE_MS))
}

async function askToFetch(server: Conversation): Promise<void> {
  for (const version of [4, 7, 12]) await fetch(server, `version ${version}`, 'records', 0, version)
  await fetch(server, 'from the second batch', 'records', 2)
  await fetch(server, 'at the end', 'records', 4)
  await fetch(server, 'beyond the end', 'records', 5)
  await fetch(server, 'a negative offset', 'records', -1)
  await fetch(server, 'an unknown topic', 'unknown', 0)
  await fetch(server, 'an unknown partition', 'records/7', 0)
  const { topics } = await server.client.ask(APIS.metadata, { topics: [{ name: 'records' }] })
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_048_576 }]
  const asked = [{ topic: 'records', topicId: topics[0]!.topicId, partitions }]
  await server.ask('by id', APIS.fetch, { topics: asked })
  await server.ask('by an unknown id', APIS.fetch, { topics: [{ topicId: '7'.repeat(32), partitions }] })
  await server.ask('committed records', APIS.fetch, { topics: asked, isolationLevel: 1 })
  await server.ask('fewer bytes than a batch has', APIS.fetch, { topics: asked, maxBytes: 10 })
  await server.ask('an unknown session', APIS.fetch, { topics: asked, sessionId: 77, sessionEpoch: 1 })
}

/** Kafka opens each batch that it gets, so it also judges how Millrace compresses. */
async function askWithCompression(server: Conversation, nowMs: number): Promise<void> {
  await server.createTopic('packed', COMPRESSIONS.length)
  for (const [partition, compression] of COMPRESSIONS.entries()) {
    const times = Array.from({ length: 1_500 }, (_, i) => nowMs + i)
    const batch = await compressBatch(batchAt(...times), compression, () => undefined)
    await produce(server, `compression ${compression}`, `packed/${partition}`, batch)
    await fetch(server, `compression ${compression}`, `packed/${partition}`, 0)
  }
  await fetch(server, 'zstd in a version without it', `packed/${COMPRESSIONS.indexOf('zstd')}`, 0, 9)
}

async function askWithSequences(server: Conversation, nowMs: number): Promise<void> {
  await server.createTopic('numbered')
  const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
  await server.until('producers get ids', async () => {
    return (await server.client.ask(APIS.initProducerId, request)).errorCode === KafkaError.NONE
  })
  await server.ask('version 0', APIS.initProducerId, request, 0)
  const { producerId } = await server.ask('a new producer', APIS.initProducerId, request)
  const send = (about: string, epoch: number, sequence: number) => {
    // record-batch.ts shows the places of the numbers.
    const batch = Buffer.from(batchAt(nowMs, nowMs))
    batch.writeBigInt64BE(BigInt(producerId), 43)
    batch.writeInt16BE(epoch, 51)
    batch.writeInt32BE(sequence, 53)
    batch.writeUInt32BE(crc32c(batch.subarray(21)), 17)
    return produce(server, about, 'numbered', batch)
  }
  await send('the first sequence', 0, 0)
  await send('the next sequence', 0, 2)
  await send('a sequence again', 0, 0)
  await send('a gap in the sequences', 0, 9)
  await send('a new epoch', 1, 0)
  await send('an old epoch', 0, 4)
}

async function askForTimes(server: Conversation, nowMs: number): Promise<void> {
  const minute = (count: number): number => nowMs + count * MINUTE_MS
  await server.createTopic('times')
  await offsetAt(server, 'a time in an empty partition', 'times', 0)
  await produce(server, 'times that are behind', 'times', batchAt(minute(-600), minute(-20), minute(-30)))
  await produce(server, 'times that are ahead', 'times', batchAt(minute(10), minute(50), minute(0)))
  for (const count of [-700, -600, -25, 0, 5, 30, 55]) await offsetAt(server, `minute ${count}`, 'times', minute(count))
  for (const special of [-1, -2, -3, -4, -5, -99]) await offsetAt(server, `time ${special}`, 'times', special)
  await offsetAt(server, 'version 1', 'times', -1, 1)
  await offsetAt(server, 'an unknown topic', 'unknown', -1)
  const partitions = [-1, -2].map(timestamp => ({ partitionIndex: 0, timestamp }))
  await server.ask('a partition twice', APIS.listOffsets, { replicaId: -1, topics: [{ name: 'times', partitions }] })
}

async function askToDelete(server: Conversation): Promise<void> {
  const trim = (about: string, offset: number, name = 'times', partitionIndex = 0) =>
    server.ask(about, APIS.deleteRecords, { topics: [{ name, partitions: [{ partitionIndex, offset }] }], timeoutMs })
  await trim('within a batch', 1)
  await offsetAt(server, 'the beginning after a deletion', 'times', -2)
  await offsetAt(server, 'a time after a deletion', 'times', 0)
  await fetch(server, 'a deleted record', 'times', 0)
  await trim('what is gone', 0)
  await trim('beyond the end', 99)
  await trim('a negative offset', -2)
  await trim('an unknown topic', 0, 'unknown')
  await trim('an unknown partition', 0, 'times', 7)
  await trim('all', -1)
}

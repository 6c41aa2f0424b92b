/** Fetches that want more bytes than there are, or than an answer has room for. */
import { EventEmitter } from 'node:events'
import { type APIS, KafkaError, type MessageOf } from '@millrace/kafka'
import { crc32, encodeRecordSet, recordSetIndex } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { loadConfig } from '../../../base/config/load-config.ts'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'
import { kafkaNode } from '../kafka-node.ts'
import { FetchTurns } from '../records/fetch-turns.ts'
import { RequestBudget } from '../request-budget.ts'
import { Sequencer } from '../sequencer.ts'
import { fetch } from './fetch.ts'

const BATCH_BYTES = 10_000

let node: MemoryNode
let fetchTurns: FetchTurns
beforeEach(async () => {
  fetchTurns = new FetchTurns()
  node = (await startMemoryNodes(1))[0]!
  await node.topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
})
afterEach(() => node.close())

async function append(partition: number, batches: number): Promise<void> {
  const payload = encodeRecordSet([{ key: null, value: 'x'.repeat(BATCH_BYTES), createTime: 5 }]).bytes
  const { count, codec } = recordSetIndex(payload)
  const batch = { payload, payloadCrc: crc32(payload), count, codec }
  for (let i = 0; i < batches; i++) await node.cluster.appendUntilStored('demo', partition, batch)
}

/** Reads both partitions. @returns for each of them, how many batches came, and the error */
async function fetched(
  minBatches: number,
  partitionMaxBatches: number,
  signal: AbortSignal = node.stop.signal,
  fetchOffset = 0,
  maxBatches = 5_000,
): Promise<readonly (readonly [batches: number, error: KafkaError])[]> {
  const partitions = [0, 1].map(partition => ({
    partition,
    currentLeaderEpoch: -1,
    fetchOffset,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: (partitionMaxBatches + 0.5) * BATCH_BYTES,
  }))
  const request: MessageOf<typeof APIS.fetch.request> = {
    clusterId: null,
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs: 60_000,
    minBytes: minBatches * BATCH_BYTES,
    maxBytes: (maxBatches + 0.5) * BATCH_BYTES,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: 'demo', topicId: '', partitions }],
    forgottenTopicsData: [],
    rackId: '',
  }
  const access = await node.access.ofSender({
    address: '',
    presented: { type: 'none' },
    authorization: undefined,
    connection: new EventEmitter(),
  })
  const call = {
    node: kafkaNode(node.context, loadConfig({ flags: {} }), 0),
    access,
    budget: new RequestBudget(access.held),
    version: 11,
    clientId: '',
    sequencer: new Sequencer(),
    fetchTurns,
    signal,
  }
  const answer = await fetch(call, request)
  return answer!.responses![0]!.partitions!.map(({ records, errorCode }) => {
    return [Math.floor((records?.length ?? 0) / BATCH_BYTES), errorCode]
  })
}

test('a consumer that is behind gets what an answer has room for, without a wait', async () => {
  await append(0, 5)
  const over = new AbortController()
  const partition = node.topics.partition('demo', 0)!
  const read = partition.core.read.bind(partition.core)
  let reads = 0
  vi.spyOn(partition.core, 'read').mockImplementation((offset, bytesMax) => {
    if (++reads > 10) over.abort(new Error('the same records are read again and again'))
    return read(offset, bytesMax)
  })
  expect(await fetched(4, 2, over.signal)).toEqual([
    [2, KafkaError.NONE],
    [0, KafkaError.NONE],
  ])
  expect(over.signal.reason).toBeUndefined()
})

test('a consumer that has read everything waits until there is enough', async () => {
  await append(0, 1)
  const ended = vi.fn()
  const answer = fetched(3, 10).finally(ended)
  await append(1, 1)
  expect(ended).not.toHaveBeenCalled()
  await append(0, 1)
  expect(await answer).toEqual([
    [2, KafkaError.NONE],
    [1, KafkaError.NONE],
  ])
})

test('a consumer hears at once that a partition has halted', async () => {
  const answer = fetched(1, 10)
  node.cluster.halt('demo', 1)
  expect(await answer).toEqual([
    [0, KafkaError.NONE],
    [0, KafkaError.KAFKA_STORAGE_ERROR],
  ])
})

test('records that are sent count as read, and those that did not fit do not', async () => {
  await append(0, 5)
  await append(1, 1)
  await fetched(1, 2)
  const { recordsRead, bytesRead } = node.context.counters
  expect([recordsRead, Math.floor(bytesRead / BATCH_BYTES)]).toEqual([3, 3])
})

test('only a confirmed leader calls an offset beyond its end out of range', async () => {
  for (const partition of [0, 1]) await append(partition, 1)
  vi.spyOn(node.topics.partition('demo', 1)!.core, 'readBarrier').mockRejectedValue(new Error('deposed'))
  expect(await fetched(1, 1, node.stop.signal, 2)).toEqual([
    [0, KafkaError.OFFSET_OUT_OF_RANGE],
    [0, KafkaError.NOT_LEADER_OR_FOLLOWER],
  ])
})

test.each([
  ['fills the response', 2, 2, [2, 0]],
  ['leaves the other only a remainder', 3, 4, [3, 1]],
  ['has a batch above the limit of a partition', 0, 10, [1, 0]],
])('partitions take turns if each %s', async (_, partitionMaxBatches, maxBatches, first) => {
  for (const partition of [0, 1]) await append(partition, 5)
  const batches = async (): Promise<number[]> =>
    (await fetched(0, partitionMaxBatches, node.stop.signal, 0, maxBatches)).map(([count]) => count)
  expect([await batches(), await batches(), await batches()]).toEqual([first, first.toReversed(), first])
})

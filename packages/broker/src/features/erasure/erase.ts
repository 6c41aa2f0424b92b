/** Erases keys in all partitions of their topic, since Kafka's producers and appends with `partition` may have put them anywhere. */

import { ErasureService, type LogService, PartitionCommandSchema } from '@millrace/proto'
import { keyHash, partitionOf, partlyDone } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { cutoffsOf, inTime } from '../../core/calls/in-time.ts'
import { checkKey, requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { HandledCall, Handler, PartitionMethod } from '../../core/cluster/node-call.ts'

type Calls = typeof ErasureService.method

/** Below this feature level a leader may not know batches, and would erase the empty key instead. */
const BATCH_LEVEL = 21

/** @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, UNSUPPORTED; any other error has an unknown outcome */
export const erase: Handler<typeof LogService.method.erase> = async (context, { topic: name, key, now }, call) => {
  const topic = await topicOfErasure(context, name, key)
  await requireKeys(context, topic)
  const found = await eraseInAllPartitions(context, topic, { keys: [key], now }, call)
  return found === undefined ? {} : { found }
}

/** Throws like {@link erase}. */
export const eraseKeys: Handler<typeof LogService.method.eraseKeys> = async (context, request, call) => {
  for (const key of request.keys) checkKey(key)
  await eraseInAllPartitions(context, await topicOfBatches(context, request.topic), request, call)
  return {}
}

/** @returns whether a key had something to erase; undefined if an earlier node did not say */
async function eraseInAllPartitions(
  context: BrokerContext,
  topic: TopicInfo,
  { keys, now }: { readonly keys: Uint8Array[]; readonly now: boolean },
  { signal, deadline }: HandledCall,
): Promise<boolean | undefined> {
  // A single key is sent in the fields that nodes without batches know.
  const isSingle = keys.length === 1
  const target = {
    topic: topic.name,
    topicId: BigInt(topic.id),
    ...(isSingle ? { key: keys[0]! } : { batch: { keys } }),
  }
  try {
    const prepared = await context.call(ErasureService.method.prepareErasure, target, { signal, deadline })
    const places = isSingle ? prepared.partitions.map(partition => ({ key: 0, partition })) : prepared.places
    // Each key gets at least one tombstone: a client's projection may still hold a key whose records retention has
    // removed.
    const placed = new Set(places.map(({ key }) => key))
    const homes = keys.flatMap((key, i) => (placed.has(i) ? [] : { key: i, partition: homeOf(topic, key) }))
    const tombstones = [...places, ...homes]
    const where = isSingle ? { tombstonePartitions: tombstones.map(({ partition }) => partition) } : { tombstones }
    const request = { ...target, ...where, time: BigInt(Math.floor(context.topics.timeMs())), isUrgent: now }
    await context.call(ErasureService.method.storeErasure, request, { signal, deadline })
    return prepared.found
  } catch (cause) {
    throw partlyDone(toMillraceError(cause), 'the erasure may be incomplete: repeat it')
  }
}

/** @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT; UNSUPPORTED until the cluster is upgraded */
export async function topicOfErasure(
  context: BrokerContext,
  name: string,
  key: Uint8Array,
  id = 0n,
): Promise<TopicInfo> {
  checkKey(key)
  const topic = await findTopic(context, name, id)
  context.topics.level.assert(PartitionCommandSchema.field.requestPurge)
  return topic
}

/** @throws MillraceError UNKNOWN_TOPIC; UNSUPPORTED until the cluster is upgraded, and for a topic without `keys` */
export async function topicOfBatches(context: BrokerContext, name: string, id = 0n): Promise<TopicInfo> {
  const topic = await findTopic(context, name, id)
  context.topics.level.assertReached(BATCH_LEVEL, 'erasures by a prefix')
  await requireKeys(context, topic)
  return topic
}

export const prepareErasure: PartitionMethod<Calls['prepareErasure']> = {
  split,
  handle: async ({ topics }, { topic, partition, erasures }, { key, batch }, call) => {
    const keys = batch?.keys ?? [key]
    const holdsSchedules = keys.some(each => homeOf(topics.describe(topic), each) === partition)
    const { hasRecords, isFound } = await inTime(erasures.prepare(keys, holdsSchedules, call.signal), cutoffsOf(call))
    if (batch === undefined) return { partitions: hasRecords[0] ? [partition] : [], found: isFound }
    return { places: hasRecords.flatMap((has, i) => (has ? { key: i, partition } : [])), found: isFound }
  },
  join: answers => {
    const isFound = answers.some(({ found }) => found === true)
    // An earlier node does not say what it has found.
    const isKnown = isFound || answers.every(({ found }) => found === false)
    return {
      partitions: answers.flatMap(({ partitions = [] }) => partitions),
      places: answers.flatMap(({ places = [] }) => places),
      ...(isKnown && { found: isFound }),
    }
  },
}

export const storeErasure: PartitionMethod<Calls['storeErasure']> = {
  split: async (context, request) => {
    const { topic, requests } = await split(context, request)
    const byPartition = Map.groupBy(request.tombstones, ({ partition }) => partition)
    for (const [partition, own] of requests) own.tombstones = byPartition.get(partition) ?? []
    return { topic, requests }
  },
  handle: async (_context, { partition, erasures }, request, call) => {
    const { key, batch, time, isUrgent, tombstonePartitions, tombstones } = request
    const erasure = { keys: batch?.keys ?? [key], timeMs: Math.max(1, Number(time)), isUrgent, signal: call.signal }
    const placed = new Set(tombstones.map(place => place.key))
    const needsTombstone = batch?.keys.map((_, i) => placed.has(i)) ?? [tombstonePartitions.includes(partition)]
    await inTime(erasures.store(erasure, needsTombstone), cutoffsOf(call))
    return {}
  },
  join: () => ({}),
}

interface Target {
  readonly topic: string
  readonly topicId: bigint
  readonly key: Uint8Array
  readonly partition?: number | undefined
}

async function split<R extends Target>(
  context: BrokerContext,
  request: R,
): Promise<{ topic: TopicInfo; requests: ReadonlyMap<number, R> }> {
  const { partition: named } = request
  const topic = await topicOfErasure(context, request.topic, request.key, request.topicId)
  await requireKeys(context, topic)
  if (named !== undefined) checkPartition(topic, named)
  const partitions = named === undefined ? topic.partitions.map(({ partition }) => partition) : [named]
  return { topic, requests: new Map(partitions.map(partition => [partition, { ...request, partition }])) }
}

function homeOf({ partitions }: TopicInfo, key: Uint8Array): number {
  return partitionOf(keyHash(key), partitions.length)
}

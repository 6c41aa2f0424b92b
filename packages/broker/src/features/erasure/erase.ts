/** Erases keys in all partitions of their topic, since Kafka's producers and appends with `partition` may have put them anywhere. */

import { ErasureService, type KeyPlace, type LogService, PartitionCommandSchema } from '@millrace/proto'
import { invariants, keyHash, type MillraceError, partitionOf, partlyDone } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { cutoffsOf, inTime } from '../../core/calls/in-time.ts'
import { checkKey, requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { Handler, PartitionMethod } from '../../core/cluster/node-call.ts'

type Calls = typeof ErasureService.method
type Place = Pick<KeyPlace, 'key' | 'partition'>

const { prepareErasure: prepare, storeErasure: store } = ErasureService.method

/** Below this feature level a leader may not know batches, and would erase the empty key instead. */
const BATCH_LEVEL = 21

/** @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, UNSUPPORTED; any other error has an unknown outcome */
export const erase: Handler<typeof LogService.method.erase> = async (
  context,
  { topic: name, key, now },
  { signal, deadline },
) => {
  const topic = await topicOfErasure(context, name, key)
  await requireKeys(context, topic)
  const target = { ...targetOf(topic), key }
  try {
    const { partitions, found } = await context.call(prepare, target, { signal, deadline })
    // Each key gets at least one tombstone: a client's projection may still hold a key whose records retention has
    // removed.
    const tombstonePartitions = partitions.length > 0 ? partitions : [homeOf(topic, key)]
    const request = { ...target, tombstonePartitions, time: timeOf(context), isUrgent: now }
    await context.call(store, request, { signal, deadline })
    return found === undefined ? {} : { found }
  } catch (cause) {
    throw incompleteErasure(cause)
  }
}

/** Throws like {@link erase}. */
export const eraseKeys: Handler<typeof LogService.method.eraseKeys> = async (
  context,
  request,
  { signal, deadline },
) => {
  const { keys, now } = request
  for (const key of keys) checkKey(key)
  const topic = await topicOfBatches(context, request.topic)
  const time = timeOf(context)
  const target = { ...targetOf(topic), batch: { keys } }
  const call = { signal, deadline }
  try {
    if (keys.length > 0) {
      const announced = await context.call(prepare, { ...target, announcedTime: time }, call)
      // Only a leader before 0.7.0 sets `found` here. It has already cancelled what the placeholders are meant to outlast.
      const placeholders = announced.found === undefined ? homesOfUnplaced(topic, keys, announced.places) : []
      if (placeholders.length > 0) await context.call(prepare, { ...target, placeholders }, call)
    }
    const { places } = await context.call(prepare, target, call)
    await invariants?.pause('a batch of erasures is prepared')
    const tombstones = [...places, ...homesOfUnplaced(topic, keys, places)]
    await context.call(store, { ...target, tombstones, time, isUrgent: now }, call)
    return { time }
  } catch (cause) {
    throw incompleteErasure(cause)
  }
}

/** The default place of each key that has none of the places. */
function homesOfUnplaced(topic: TopicInfo, keys: readonly Uint8Array[], places: readonly Place[]): Place[] {
  const placed = new Set(places.map(({ key }) => key))
  return keys.flatMap((key, i) => (placed.has(i) ? [] : { key: i, partition: homeOf(topic, key) }))
}

function targetOf({ name, id }: TopicInfo): Pick<Target, 'topic' | 'topicId'> {
  return { topic: name, topicId: BigInt(id) }
}

function timeOf({ topics }: BrokerContext): bigint {
  return BigInt(Math.max(1, Math.floor(topics.timeMs())))
}

export function incompleteErasure(cause: unknown): MillraceError {
  return partlyDone(toMillraceError(cause), 'the erasure may be incomplete: repeat it')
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
  handle: async ({ topics }, { topic, partition, erasures }, { key, batch, announcedTime, placeholders }, call) => {
    const keys = batch?.keys ?? [key]
    const placesOf = (has: readonly boolean[]): Place[] => has.flatMap((is, i) => (is ? { key: i, partition } : []))
    if (announcedTime !== undefined)
      return { places: placesOf(await inTime(erasures.announce(keys, Number(announcedTime)), cutoffsOf(call))) }
    if (placeholders.length > 0) {
      const own = new Set(placeholders.flatMap(place => (place.partition === partition ? place.key : [])))
      const ownKeys = keys.filter((_, i) => own.has(i))
      await inTime(erasures.appendPlaceholders(ownKeys, call.signal), cutoffsOf(call))
      return {}
    }
    const holdsSchedules = keys.some(each => homeOf(topics.describe(topic), each) === partition)
    const { hasRecords, isFound } = await inTime(erasures.prepare(keys, holdsSchedules, call.signal), cutoffsOf(call))
    if (batch === undefined) return { partitions: hasRecords[0] ? [partition] : [], found: isFound }
    return { places: placesOf(hasRecords), found: isFound }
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
    const erasure = {
      keys: batch?.keys ?? [key],
      timeMs: Math.max(1, Number(time)),
      isUrgent,
      isBatch: batch !== undefined,
      signal: call.signal,
    }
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

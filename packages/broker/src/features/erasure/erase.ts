/** Erases a key in all partitions of its topic, since Kafka's producers and appends with `partition` may have put it anywhere. */

import { ErasureService, type LogService, PartitionCommandSchema } from '@millrace/proto'
import { keyHash, MillraceError, partitionOf } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { cutoffsOf, inTime } from '../../core/calls/in-time.ts'
import { checkKey, requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { Handler, PartitionMethod } from '../../core/cluster/node-call.ts'

type Calls = typeof ErasureService.method

/** @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, UNSUPPORTED; any other error has an unknown outcome */
export const erase: Handler<typeof LogService.method.erase> = async (context, { topic: name, key, now }, call) => {
  const topic = await topicOfErasure(context, name, key)
  await requireKeys(context, topic)
  const target = { topic: name, topicId: BigInt(topic.id), key }
  const limits = { signal: call.signal, deadline: call.deadline }
  try {
    const { partitions } = await context.call(ErasureService.method.prepareErasure, target, limits)
    // Always write at least one tombstone: a client's projection may still hold a key whose records retention has
    // removed.
    const tombstonePartitions = partitions.length > 0 ? partitions : [homeOf(topic, key)]
    const time = BigInt(Math.floor(context.topics.timeMs()))
    await context.call(
      ErasureService.method.storeErasure,
      { ...target, tombstonePartitions, time, isUrgent: now },
      limits,
    )
    return {}
  } catch (cause) {
    const { code, message, details } = toMillraceError(cause)
    throw new MillraceError(code, `${message}. The key may be erased in part: erase it again`, {
      cause,
      details,
      outcome: 'unknown',
    })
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

export const prepareErasure: PartitionMethod<Calls['prepareErasure']> = {
  split,
  handle: async ({ topics }, { topic, partition, erasures }, { key }, call) => {
    const hasRecords = erasures.prepare(key, partition === homeOf(topics.describe(topic), key), call.signal)
    return { partitions: (await inTime(hasRecords, cutoffsOf(call))) ? [partition] : [] }
  },
  join: answers => ({ partitions: answers.flatMap(({ partitions = [] }) => partitions) }),
}

export const storeErasure: PartitionMethod<Calls['storeErasure']> = {
  split,
  handle: async (_context, { partition, erasures }, { key, time, isUrgent, tombstonePartitions }, call) => {
    const erasure = { key, timeMs: Math.max(1, Number(time)), isUrgent, signal: call.signal }
    await inTime(erasures.store(erasure, tombstonePartitions.includes(partition)), cutoffsOf(call))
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

/**
 * Asks a partition's leader which keys still have open records there, so that another partition can preserve per-key
 * order.
 */
import { GroupService, type OpenKeysResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { ConsumerGroupInfo, KeyAnswer, KeyQuery } from '@millrace/topics/consumers'
import { checkPartition } from '../../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import type { PartitionMethod } from '../../../core/cluster/node-call.ts'
import { findGroup } from '../group-admin.ts'
import { stopsHere } from './stopped-record.ts'

const ANSWER_TIMEOUT_MS = 2_000

/** @throws MillraceError UNKNOWN_TOPIC if the topic was deleted; NO_LEADER */
export async function askOpenKeys(
  context: BrokerContext,
  group: ConsumerGroupInfo,
  question: KeyQuery,
): Promise<KeyAnswer> {
  const { partition, keys, from, times } = question
  const names = namesOf(context, group)
  const order = Number.isFinite(from) ? { from, times: times.map(BigInt) } : {}
  const deadline = performance.now() + ANSWER_TIMEOUT_MS
  const request = { ...names, partition, keys: [...keys], ...order }
  const response = await context.call(GroupService.method.openKeys, request, { deadline })
  return response.inOrder ? orderedAnswer(response) : olderAnswer(response, question)
}

/** @throws MillraceError UNKNOWN_TOPIC if the topic was deleted */
export function namesOf({ topics }: BrokerContext, group: ConsumerGroupInfo): { topic: string; group: string } {
  const topic = topics.list().find(({ id }) => id === group.topicId)
  if (topic === undefined)
    throw new MillraceError('UNKNOWN_TOPIC', `the topic of consumer group ${group.name} was deleted`)
  return { topic: topic.name, group: group.name }
}

export const openKeys: PartitionMethod<typeof GroupService.method.openKeys> = {
  split: async (context, request) => {
    const { topic } = await findGroup(context, request, request.partition)
    checkPartition(topic, request.partition)
    return { topic, requests: new Map([[request.partition, request]]) }
  },
  handle: async (context, local, request) => {
    const { group } = await findGroup(context, request)
    const { partition, keys, from, times } = request
    if (request.onlyStopped) return stopsHere(local, group, keys)
    // The querying partition sends the timestamp of each key's next record, and the older record is handed out first.
    // Older nodes omit the timestamps; default to Infinity, so that this partition's records go first.
    const last = Number.POSITIVE_INFINITY
    const question = { partition, keys, from: from ?? last, times: keys.map((_, i) => Number(times[i] ?? last)) }
    const { first, later, isOver, lastFence = 0 } = await local.groups.host.openKeys(group, question)
    return { keys: [...first], later: [...later], over: isOver, inOrder: true, lastFence: BigInt(lastFence) }
  },
  join: ([answer]) => answer!,
}

function orderedAnswer({ keys, later, over, lastFence }: OpenKeysResponse): KeyAnswer {
  return { first: keys, later, isOver: over, lastFence: Number(lastFence) }
}

/**
 * Converts an older node's OpenKeys response. Older versions keep per-key order by making the higher-numbered partition
 * wait for all unsettled records of the key in the lower one.
 */
function olderAnswer({ keys, pending, over }: OpenKeysResponse, { partition, from, keys: all }: KeyQuery): KeyAnswer {
  if (partition > from) return { first: [], later: all, isOver: false }
  return { first: pending ? all : keys, later: [], isOver: over }
}

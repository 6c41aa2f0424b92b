/** Creates, changes, deletes and lists consumer groups. Changes run on the leader of the catalogue. */
import { create } from '@bufbuild/protobuf'
import {
  type GroupOptions,
  GroupService,
  ListOffsetsRequestSchema,
  LogService,
  Permission,
  type StartPosition,
} from '@millrace/proto'
import { MillraceError, validateGroupName, validateNewGroupName } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { announceChange } from '../../core/catalogue/announce-change.ts'
import { awaitFeatureLevel } from '../../core/catalogue/level-rise.ts'
import { catchUp, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { RequestOf } from '../../core/cluster/call-options.ts'
import type { HandledCall, Handler, Run } from '../../core/cluster/node-call.ts'
import { fromWirePosition } from '../../core/read/start-position.ts'
import { checkLetterTarget } from './dead-letters.ts'
import { changedSettings, GROUP_DEFAULTS, groupMessage, orderOf } from './group-message.ts'

type Calls = typeof GroupService.method

export interface GroupInTopic {
  readonly topic: TopicInfo
  readonly group: ConsumerGroupInfo
}

/**
 * @param partition a partition that the caller expects to exist; see {@link findTopic}
 * @throws MillraceError INVALID_NAME, UNKNOWN_TOPIC, UNKNOWN_GROUP
 */
export async function findGroup(
  context: BrokerContext,
  { topic: topicName, group: name }: { readonly topic: string; readonly group: string },
  partition: number | 'all' = 0,
): Promise<GroupInTopic> {
  const topic = await findTopic(context, topicName, 0n, partition)
  validateGroupName(name)
  const { consumers } = context.topics
  const known = consumers.find(topic.id, name)
  if (known !== undefined) return { topic, group: known }
  await catchUp(context)
  const group = consumers.find(topic.id, name)
  if (group !== undefined) return { topic, group }
  throw new MillraceError('UNKNOWN_GROUP', `topic ${topicName} has no consumer group ${name}`, {
    details: { topic: topicName, group: name },
  })
}

/**
 * Returns a consumer group, creating it if necessary. A group created by Kafka clients stops being subject to expiry.
 */
export async function ensureGroup(
  context: BrokerContext,
  topic: TopicInfo,
  group: string,
  options: GroupOptions | undefined,
): Promise<ConsumerGroupInfo> {
  const known = context.topics.consumers.find(topic.id, group)
  if (known !== undefined && known.kafkaUseMs === undefined) return known
  const names = { topic: topic.name, group }
  await context.call(GroupService.method.createGroup, { ...names, ...(options !== undefined && { options }) })
  return (await findGroup(context, names)).group
}

/** @throws MillraceError INVALID_NAME, INVALID_ARGUMENT; UNSUPPORTED naming the nodes to upgrade; NO_LEADER */
export const createGroup: Handler<Calls['createGroup']> = async (
  context,
  { topic: topicName, group: name, options },
) => {
  const topic = await findTopic(context, topicName)
  const { order = 0, start, settings } = options ?? {}
  await checkLetterTarget(context, topic, settings)
  const { group, created } = await context.topics.consumers.create({
    topicId: topic.id,
    name,
    order: orderOf(order),
    start: await startOffsets(context, topic, start),
    ...changedSettings(orderOf(order), GROUP_DEFAULTS, settings),
  })
  return { group: groupMessage(topic, group), created }
}

/**
 * Checks a new consumer group's settings against the feature level: an older catalogue leader would drop unknown ones.
 */
export async function checkNewGroup(
  context: BrokerContext,
  { options }: RequestOf<Calls['createGroup']>,
  { signal }: HandledCall,
): Promise<void> {
  const settings = changedSettings(orderOf(options?.order ?? 0), GROUP_DEFAULTS, options?.settings)
  await awaitFeatureLevel(context, signal)
  context.topics.consumers.assertSupported(settings)
}

export type GroupCreation = ReturnType<Run<Calls['createGroup']>>

/**
 * Skips CreateGroup if the consumer group exists and cannot expire, and coalesces concurrent creations, since workers
 * start together.
 *
 * @param create sends the request to the catalogue leader
 */
export function createdOnce(create: Run<Calls['createGroup']>): Run<Calls['createGroup']> {
  return async (context, request, call) => {
    const topic = await findTopic(context, request.topic)
    const known = context.topics.consumers.find(topic.id, request.group)
    if (known === undefined) validateNewGroupName(request.group)
    else if (known.kafkaUseMs === undefined) return { group: groupMessage(topic, known), created: false }
    if (call.forwarded) return create(context, request, call)
    const key = `${topic.id} ${request.group}`
    const running = context.features.groups.creations
    const other = running.get(key)
    // Other callers may share this CreateGroup request, so the first caller's abort must not cancel it.
    const creation = other ?? create(context, request, { ...call, signal: context.stopping })
    if (other === undefined) running.set(key, creation)
    try {
      const answer = await creation
      return other === undefined ? answer : { ...answer, created: false }
    } finally {
      if (running.get(key) === creation) running.delete(key)
    }
  }
}

/** Resolves when every reachable node has applied the consumer group's new settings. */
export const alterGroup: Handler<Calls['alterGroup']> = async (context, request) => {
  const { topic, group } = await findGroup(context, request)
  await checkLetterTarget(context, topic, request.settings)
  const changed = await context.topics.consumers.alter(group.id, settings =>
    changedSettings(group.order, settings, request.settings),
  )
  await announceChange(context, topic.name)
  return { group: groupMessage(topic, changed) }
}

/**
 * Checks changed consumer group settings against the feature level: an older catalogue leader would drop unknown ones.
 */
export async function checkSettings(context: BrokerContext, request: RequestOf<Calls['alterGroup']>): Promise<void> {
  const { group } = await findGroup(context, request)
  context.topics.consumers.assertSupported(changedSettings(group.order, group, request.settings))
}

/** Resolves when no reachable node hands out records for the consumer group any more. */
export const deleteGroup: Handler<Calls['deleteGroup']> = async (context, request) => {
  const { topic, group } = await findGroup(context, request)
  await context.topics.consumers.delete(group.id)
  await announceChange(context, topic.name)
  return {}
}

/**
 * Lists the consumer groups that the caller may see, sorted by topic and name. An empty topic name means all topics.
 */
export const listGroups: Handler<Calls['listGroups']> = async (context, { topic: topicName }, { access, deadline }) => {
  if (topicName !== '') access?.require(Permission.KNOW_TOPIC, topicName)
  await catchUp(context, deadline)
  const topics = topicName === '' ? context.topics.list() : [await findTopic(context, topicName)]
  const byId = new Map(topics.map(topic => [topic.id, topic]))
  const groups = context.topics.consumers
    .list()
    .flatMap(group => {
      const topic = byId.get(group.topicId)
      const isKnown = topic !== undefined && (access?.may(Permission.KNOW_TOPIC, topic.name, group.name) ?? true)
      return isKnown ? [{ topic, group }] : []
    })
    .sort((a, b) => compare(a.topic.name, b.topic.name) || compare(a.group.name, b.group.name))
  return { groups: groups.map(({ topic, group }) => groupMessage(topic, group)) }
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

/** Resolves a start position to one offset per partition; empty for `earliest`. */
async function startOffsets(
  context: BrokerContext,
  topic: TopicInfo,
  start: StartPosition | undefined,
): Promise<readonly number[]> {
  const from = fromWirePosition(start)
  if (from.type === 'earliest') return []
  if (from.type === 'offset') return topic.partitions.map(() => from.offset)
  const request = create(ListOffsetsRequestSchema, { topic: topic.name, topicId: BigInt(topic.id) })
  if (from.type === 'time') request.time = BigInt(from.timeMs)
  const { partitions } = await context.call(LogService.method.listOffsets, request)
  return partitions.map(({ highWatermark, timeOffset }) => Number(timeOffset ?? highWatermark))
}

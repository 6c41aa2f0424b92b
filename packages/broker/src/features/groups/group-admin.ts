/** Finds, changes, deletes and lists consumer groups. Changes run on the leader of the catalogue. */
import { type GroupOptions, GroupService, Permission } from '@millrace/proto'
import { MillraceError, validateGroupName } from '@millrace/record'
import { alteredHistory, type TopicInfo } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import type { CallRights } from '../../access/call-rights.ts'
import { announceChange } from '../../core/catalogue/announce-change.ts'
import { catchUp, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { RequestOf } from '../../core/cluster/call-options.ts'
import type { Handler } from '../../core/cluster/node-call.ts'
import { checkLetterTarget } from './dead-letters.ts'
import { changedSettings, groupMessage, keepsHistories, settingTexts } from './group-message.ts'
import { isUpToDate } from './named-settings.ts'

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
 * Returns a consumer group after CreateGroup has run for it. A group created by Kafka clients stops being subject to
 * expiry.
 *
 * @param access the caller that has named the options
 * @throws MillraceError SETTINGS_DIFFER
 */
export async function ensureGroup(
  context: BrokerContext,
  topic: TopicInfo,
  group: string,
  options: GroupOptions | undefined,
  access?: CallRights,
): Promise<ConsumerGroupInfo> {
  const known = context.topics.consumers.find(topic.id, group)
  if (known !== undefined && isUpToDate(context, known, options)) return known
  const names = { topic: topic.name, group }
  const caller = options && access && { access }
  await context.call(GroupService.method.createGroup, { ...names, ...(options && { options }) }, caller)
  return (await findGroup(context, names)).group
}

/** Resolves when every reachable node has applied the consumer group's new settings. */
export const alterGroup: Handler<Calls['alterGroup']> = async (context, request) => {
  const { topic, group } = await findGroup(context, request)
  await checkLetterTarget(context, topic, request.settings)
  const changed = await context.topics.consumers.alter(group.id, settings => {
    const before = { ...group, ...settings }
    const after = changedSettings(group.order, settings, request.settings)
    if (!keepsHistories(context)) return after
    return {
      ...after,
      history: alteredHistory(before.history, settingTexts(before), settingTexts({ ...before, ...after })),
    }
  })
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

/**
 * Creates a consumer group, or puts the settings that a program names into effect in an existing one. A member gets no
 * record before that. The catalogue's leader decides; other nodes answer only if there is nothing to store.
 */
import { create } from '@bufbuild/protobuf'
import {
  type CreateGroupRequest,
  type GroupService,
  ListOffsetsRequestSchema,
  LogService,
  Permission,
  type StartPosition,
} from '@millrace/proto'
import { namedGroupTexts, validateNewGroupName } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { announceChange } from '../../core/catalogue/announce-change.ts'
import { awaitFeatureLevel } from '../../core/catalogue/level-rise.ts'
import { logNamedSettings } from '../../core/catalogue/topic-admin.ts'
import { catchUp, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { HandledCall, Handler, Run } from '../../core/cluster/node-call.ts'
import { fromWirePosition } from '../../core/read/start-position.ts'
import { checkLetterTarget } from './dead-letters.ts'
import { findGroup, type GroupInTopic } from './group-admin.ts'
import {
  changedSettings,
  firstHistory,
  GROUP_DEFAULTS,
  groupMessage,
  keepsHistories,
  orderOf,
} from './group-message.ts'
import { decide, isUpToDate, onlySettings, wantedBy } from './named-settings.ts'

type Method = typeof GroupService.method.createGroup

export type GroupCreation = ReturnType<Run<Method>>

/**
 * Skips CreateGroup if it would change nothing, and coalesces equal calls, since workers start together.
 *
 * @param onLeader sends the request to the catalogue leader
 */
export function createdOnce(onLeader: Run<Method>): Run<Method> {
  return async (context, asked, call) => {
    const topic = await findTopic(context, asked.topic)
    const known = context.topics.consumers.find(topic.id, asked.group)
    if (known === undefined) validateNewGroupName(asked.group)
    else if (isUpToDate(context, known, asked.options))
      return { group: groupMessage(topic, known), created: false, isCompared: true }
    const request = { ...asked, mayManage: mayManage(asked, call) }
    if (call.forwarded) return onLeader(context, request, call)
    const key = JSON.stringify([topic.id, request.group, request.mayManage, wantedBy(request.options)])
    const running = context.features.groups.creations
    const other = running.get(key)
    // Other callers may share this CreateGroup request, so the first caller's abort must not cancel it.
    const creation = other ?? onLeader(context, request, { ...call, signal: context.stopping })
    if (other === undefined) running.set(key, creation)
    try {
      const answer = await creation
      if (answer.created !== true && answer.isCompared !== true) await compareHere(context, request)
      return { ...answer, ...(other !== undefined && { created: false, changed: [] }), isCompared: true }
    } finally {
      if (running.get(key) === creation) running.delete(key)
    }
  }
}

/** Only a node may speak for the caller whose request it forwards. */
function mayManage({ topic, group, mayManage: isClaimed }: CreateGroupRequest, call: HandledCall): boolean {
  const { access } = call
  if (access === undefined || access.caller.type === 'node') return isClaimed
  return access.may(Permission.MANAGE, topic, group)
}

/** Compares the settings for a catalogue leader that is too old to do so. */
async function compareHere(context: BrokerContext, request: CreateGroupRequest): Promise<void> {
  const found = await findGroup(context, request)
  decide(found, request.options, { isRemembered: false, mayManage: false })
}

/**
 * Checks a new consumer group's settings against the feature level: an older catalogue leader would drop unknown ones.
 */
export async function checkNewGroup(
  context: BrokerContext,
  { topic: topicName, group, options }: CreateGroupRequest,
  { signal, deadline }: HandledCall,
): Promise<void> {
  await awaitFeatureLevel(context, signal)
  await catchUp(context, deadline)
  const topic = await findTopic(context, topicName)
  if (context.topics.consumers.find(topic.id, group) !== undefined) return
  const settings = changedSettings(orderOf(options?.order ?? 0), GROUP_DEFAULTS, options?.settings)
  context.topics.consumers.assertSupported(settings)
}

/** @throws MillraceError INVALID_NAME, INVALID_ARGUMENT, SETTINGS_DIFFER; UNSUPPORTED naming the nodes to upgrade; NO_LEADER */
export const createGroup: Handler<Method> = async (context, request) => {
  const topic = await findTopic(context, request.topic)
  const { consumers } = context.topics
  const known = consumers.find(topic.id, request.group)
  if (known === undefined) {
    const { group, created } = await consumers.create(await newGroup(context, topic, request))
    if (created) return { group: groupMessage(topic, group), created, isCompared: true }
  } else if (known.kafkaUseMs !== undefined) await consumers.create({ ...known, kafkaUseMs: undefined })
  const { group, changed } = await applyNamed(context, await findGroup(context, request), request)
  return { group: groupMessage(topic, group), created: false, changed: [...changed], isCompared: true }
}

async function newGroup(
  context: BrokerContext,
  topic: TopicInfo,
  { group: name, options }: CreateGroupRequest,
): Promise<Omit<ConsumerGroupInfo, 'id'>> {
  const order = orderOf(options?.order ?? 0)
  const settings = changedSettings(order, GROUP_DEFAULTS, options?.settings)
  await checkLetterTarget(context, topic, options?.settings)
  const start = await startOffsets(context, topic, options?.start)
  const history = firstHistory(context, namedGroupTexts(options?.settings ?? {}))
  return { topicId: topic.id, name, order, start, ...settings, ...history }
}

async function applyNamed(
  context: BrokerContext,
  { topic, group: known }: GroupInTopic,
  { options, mayManage: isManager }: CreateGroupRequest,
): Promise<{ readonly group: ConsumerGroupInfo; readonly changed: readonly string[] }> {
  const { consumers } = context.topics
  const rights = { isRemembered: keepsHistories(context), mayManage: isManager }
  let decision = decide({ topic, group: known }, options, rights)
  if (decision.history === undefined) return { group: known, changed: [] }
  await checkLetterTarget(context, topic, onlySettings(options, decision.changed))
  // Decide again once earlier changes are applied: an operator may have altered the group meanwhile.
  const group = await consumers.alter(known.id, settings => {
    const current = { ...known, ...settings }
    decision = decide({ topic, group: current }, options, rights)
    const changed = changedSettings(known.order, settings, onlySettings(options, decision.changed))
    return { ...changed, history: decision.history ?? current.history }
  })
  logNamedSettings(context, { topic: topic.name, group: group.name }, decision)
  await announceChange(context, topic.name)
  return { group, changed: decision.changed }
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

/** Topic admin requests. Any node serves them, and forwards changes to the catalogue's leader. */
import { fromJson } from '@bufbuild/protobuf'
import { type OutboxTarget, ResultService, type Topic, TopicConfigSchema, TopicService } from '@millrace/proto'
import {
  assertSameSettings,
  MillraceError,
  namedTopicTexts,
  type TopicSettings,
  topicConfigJson,
  topicSettings,
  topicTexts,
  withKnownSettings,
} from '@millrace/record'
import type { ClusterTarget } from './cluster-target.ts'
import { ask, change } from './node-api.ts'

export interface NewTopic extends TopicSettings {
  readonly name: string
  readonly ifNotExists?: boolean
}

/** @throws MillraceError INVALID_NAME, INVALID_ARGUMENT, TOPIC_EXISTS, SETTINGS_DIFFER, UNSUPPORTED, UNREACHABLE */
export async function createTopic(
  target: ClusterTarget,
  { name, ifNotExists = false, ...settings }: NewTopic,
): Promise<{ readonly topic: Topic; readonly created: boolean }> {
  const request = { name, config: fromJson(TopicConfigSchema, topicConfigJson(settings)), ifNotExists }
  const answer = change(target, TopicService.method.createTopic, request)
  const { topic, created, isCompared } = await withKnownSettings(request, settings, answer)
  const current = topicTexts(topicSettings(topic?.config ?? {}))
  if (!created && !isCompared) assertSameSettings({ topic: name, wanted: namedTopicTexts(settings), current })
  return { topic: present(topic), created }
}

/** @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, UNSUPPORTED, UNREACHABLE */
export async function alterTopic(
  target: ClusterTarget,
  name: string,
  settings: TopicSettings,
): Promise<{ readonly topic: Topic; readonly warnings: readonly string[] }> {
  const request = { name, config: fromJson(TopicConfigSchema, topicConfigJson(settings)) }
  const answer = change(target, TopicService.method.alterTopic, request)
  const { topic, warnings } = await withKnownSettings(request, settings, answer)
  return { topic: present(topic), warnings }
}

/**
 * @param warn is called if the description may be outdated
 * @throws MillraceError UNKNOWN_TOPIC, INVALID_NAME, UNREACHABLE
 */
export async function describeTopic(
  target: ClusterTarget,
  name: string,
  warn?: (text: string) => void,
): Promise<Topic> {
  const { topic, mayBeBehind } = await ask(target, TopicService.method.describeTopic, { name })
  if (mayBeBehind) warn?.('this description may be outdated: the node does not reach a majority')
  return present(topic)
}

export interface KnownOutbox {
  readonly targets: readonly OutboxTarget[]
  /** The error that left the list of outbox targets incomplete. */
  readonly problem?: string
}

/** Fetches the outboxes of all partitions that have a leader and are not halted. Older nodes have no outboxes. */
export async function describeOutbox(target: ClusterTarget, { name, partitions }: Topic): Promise<KnownOutbox> {
  const working = partitions.filter(({ leaderNode, haltReason }) => leaderNode !== 0 && !haltReason)
  const parts = working.length === partitions.length ? [{}] : working.map(({ partition }) => ({ partition }))
  const targets: OutboxTarget[] = []
  try {
    for (const part of parts)
      targets.push(...(await ask(target, ResultService.method.describeOutbox, { topic: name, ...part })).targets)
  } catch (error) {
    if (!(error instanceof MillraceError)) throw error
    // An older node lacks this RPC, whether it is called directly or by forwarding.
    if (error.code !== 'INVALID_ARGUMENT' && error.code !== 'UNSUPPORTED') return { targets, problem: error.message }
  }
  const leaderless = partitions.filter(({ leaderNode }) => leaderNode === 0).map(({ partition }) => partition)
  if (leaderless.length > 0) return { targets, problem: `partition ${leaderless.join(', ')} has no leader` }
  return { targets }
}

function present(topic: Topic | undefined): Topic {
  if (topic === undefined) throw new MillraceError('INTERNAL', 'the node answered without the topic')
  return topic
}

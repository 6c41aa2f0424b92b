/** Creates, changes and deletes topics, on the leader of the catalogue. */
import { type Topic, TopicConfigSchema, TopicService } from '@millrace/proto'
import {
  assertSameSettings,
  mayBeDefaultRetention,
  OMITTED_SETTINGS,
  topicSettings,
  topicTexts,
  validateTopicName,
} from '@millrace/record'
import { changeTexts, configMessage, namedSettings, type SettingsDecision } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { RequestOf } from '../cluster/call-options.ts'
import type { HandledCall, Handler, Run } from '../cluster/node-call.ts'
import { announceChange } from './announce-change.ts'
import { waitForLeaders } from './leader-wait.ts'
import { awaitFeatureLevel } from './level-rise.ts'
import { knownTopic } from './topic-lookup.ts'

type Calls = typeof TopicService.method

const GROWTH_WARNING = 'it can never get `keys`, and its records can never be erased by key'

/**
 * Rejects an invalid topic name immediately, even if the catalogue has no leader.
 * @throws MillraceError INVALID_NAME
 */
export function checkName(_context: BrokerContext, { name }: { readonly name: string }): void {
  validateTopicName(name)
}

/**
 * Checks topic settings against the feature level, because an older catalogue leader would drop unknown ones.
 *
 * @throws MillraceError INVALID_NAME; UNSUPPORTED or CHANGE_IN_PROGRESS while the feature level is too low
 */
export async function checkTopicSettings(
  context: BrokerContext,
  { name, config }: RequestOf<Calls['createTopic' | 'alterTopic']>,
  { signal }: HandledCall,
): Promise<void> {
  validateTopicName(name)
  const named = namedSettings(config)
  const names = Object.keys(OMITTED_SETTINGS) as (keyof typeof OMITTED_SETTINGS)[]
  const stored = names.filter(setting => named[setting] !== undefined && named[setting] !== OMITTED_SETTINGS[setting])
  // A rise of the level would take a limit that is chosen just before it for a default, and lift it.
  const wouldBeLifted = mayBeDefaultRetention(named.retentionMs, context.topics.level.current)
  if (stored.length === 0 && !wouldBeLifted) return
  await awaitFeatureLevel(context, signal)
  for (const setting of stored) context.topics.level.assert(TopicConfigSchema.field[setting])
}

/** How long the creation of a topic waits for its leaders. The topic exists either way. */
const LEADERS_WAIT_MS = 2_000

/** @throws MillraceError INVALID_NAME, INVALID_ARGUMENT, TOPIC_EXISTS, SETTINGS_DIFFER, NO_LEADER */
export const createTopic: Handler<Calls['createTopic']> = async (context, { name, config, ifNotExists }) => {
  const result = await context.topics.create({ name, config: namedSettings(config), ifNotExists })
  const { topic, created, changed } = result
  logNamedSettings(context, { topic: name }, result)
  await waitForLeaders(context, topic, LEADERS_WAIT_MS)
  return { topic: await described(context, name), created, changed: [...changed], isCompared: true }
}

/** Compares the settings itself if the catalogue's leader is too old to do so. */
export function withComparedSettings(create: Run<Calls['createTopic']>): Run<Calls['createTopic']> {
  return async (context, request, call) => {
    const answer = await create(context, request, call)
    if (answer.created === true || answer.isCompared === true || !request.ifNotExists) return answer
    const wanted = changeTexts(namedSettings(request.config))
    assertSameSettings({ topic: request.name, wanted, current: topicTexts(topicSettings(answer.topic?.config ?? {})) })
    return { ...answer, isCompared: true }
  }
}

/** Logs what the settings that a program has named have changed, and what they have left unchanged. */
export function logNamedSettings(
  { log }: BrokerContext,
  subject: { readonly topic: string; readonly group?: string },
  { changed, presumedAltered }: Pick<SettingsDecision, 'changed' | 'presumedAltered'>,
): void {
  if (changed.length > 0) log.info({ ...subject, settings: changed }, 'a program has changed settings')
  if (presumedAltered.length === 0) return
  const message = 'a program names other values than the stored ones, which stay because an operator may have set them'
  log.warn({ ...subject, settings: presumedAltered }, message)
}

/**
 * Changes the topic settings present in `config`. Resolves when new partitions have leaders.
 *
 * @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, NO_LEADER, UNSUPPORTED
 */
export const alterTopic: Handler<Calls['alterTopic']> = async (context, { name, config }) => {
  const before = knownTopic(context.topics, name)?.config.partitions
  const topic = await context.topics.alter(name, namedSettings(config))
  const hasGrown = before !== undefined && topic.config.partitions > before
  const warnings = hasGrown ? [`topic ${name} has got more partitions, so ${GROWTH_WARNING}`] : []
  // Kafka's protocol has no place for a warning.
  for (const warning of warnings) context.log.warn({ topic: name }, warning)
  await waitForLeaders(context, topic, LEADERS_WAIT_MS)
  // Return the settings as of this change, not a later one: callers compare them with their request.
  return { topic: { ...(await described(context, name)), config: configMessage(topic.config) }, warnings }
}

/** Resolves when every reachable node knows of the deletion. @throws MillraceError UNKNOWN_TOPIC, NO_LEADER */
export const deleteTopic: Handler<Calls['deleteTopic']> = async (context, { name }) => {
  await context.topics.delete(name)
  await announceChange(context, name)
  return {}
}

/** Describes a topic including its partition leaders, some of which only other nodes know. */
async function described({ call }: BrokerContext, name: string): Promise<Topic> {
  const { topic } = await call(TopicService.method.describeTopic, { name, mayLag: true })
  return topic!
}

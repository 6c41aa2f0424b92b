/**
 * Topics as the catalogue describes them, with defaults and rules for their configurations. The leader applies the
 * rules before it proposes a command; a replica that applies the command does not.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  checkField,
  defaultsOf,
  definedOnly,
  MillraceError,
  numbersOf,
  OMITTED_SETTINGS,
  TOPIC_FIELDS,
  TOPIC_MEANINGS,
  type TopicTimeline,
  topicSettings,
  validateTopicName,
} from '@millrace/record'

export interface TopicConfig {
  readonly partitions: number
  readonly replication: number
  /** 0: never remove by age. */
  readonly retentionMs: number
  /** 0: no limit. */
  readonly retentionBytes: number
  /** Remove a record when every consumer group has done it, and not before. Then the two limits above are 0. */
  readonly untilConsumed?: boolean
  /** Who has chosen `replication`. `default`: it grows with the cluster. Absent: unknown, the topic is older than this. */
  readonly replicationBy?: 'default' | 'choice'
  /** Every replica keeps an index by key. Absent where it is off. Such a topic has never got more partitions. */
  readonly keys?: boolean
  /** `compact`: the two limits do not count (see `retentionLimits`). Absent: `delete`. */
  readonly cleanupPolicy?: 'compact' | 'compact,delete'
  /** Compaction removes a record when its key has a newer one. Absent: `all`. */
  readonly keep?: 'latest'
  /** Absent: a day. */
  readonly tombstoneRetentionMs?: number
  /** Absent: 0. */
  readonly compactionLagMs?: number
  /** Absent: a day. */
  readonly eraseWithinMs?: number
}

export interface PartitionInfo {
  readonly partition: number
  readonly group: number
  readonly replicas: readonly { readonly replica: number; readonly node: number }[]
}

export interface TopicInfo {
  readonly name: string
  /** Never reused. */
  readonly id: number
  readonly config: TopicConfig
  readonly partitions: readonly PartitionInfo[]
  /** Where each restore or recovery ended the partitions, by partition. Absent if there was none. See `timelinesOf`. */
  readonly timelines?: readonly TopicTimeline[]
}

export interface CreateTopic {
  readonly name: string
  readonly config?: TopicChanges
  readonly ifNotExists: boolean
}

/** An update of topic settings. An absent field keeps its value; a value from `OMITTED_SETTINGS` clears the setting. */
export interface TopicChanges extends Partial<Omit<TopicConfig, 'cleanupPolicy' | 'keep'>> {
  readonly keep?: 'all' | 'latest'
  readonly cleanupPolicy?: NonNullable<TopicConfig['cleanupPolicy']> | 'delete'
}

/** `replication` at most: fewer where there are fewer nodes. */
export const TOPIC_DEFAULTS: TopicConfig = withoutDefaults(defaultsOf(numbersOf(TOPIC_FIELDS)))

/**
 * The whole configuration of a topic to be made on a cluster of `nodes` nodes.
 *
 * @throws MillraceError INVALID_NAME; INVALID_ARGUMENT naming the setting, its value and its range
 */
export function resolveConfig({ name, config = {} }: CreateTopic, nodes: number): TopicConfig {
  validateTopicName(name)
  const replication = Math.min(TOPIC_DEFAULTS.replication, nodes)
  // A policy decides itself whether the default limit counts.
  const keepsState = config.keep === 'latest' && (config.cleanupPolicy ?? 'delete') === 'delete'
  const limits = config.untilConsumed === true || keepsState ? { retentionMs: 0 } : {}
  const resolved = { ...TOPIC_DEFAULTS, replication, ...limits, ...definedOnly(config) }
  checkSettings(resolved, nodes)
  const stored = withoutDefaults(resolved)
  const refusal = compactionRefusal(name, stored)
  if (refusal !== undefined) throw new MillraceError('INVALID_ARGUMENT', refusal)
  return stored
}

/** What is off is left out, so that a topic without these settings can be stored at every feature level. */
function withoutDefaults(config: Omit<TopicConfig, 'cleanupPolicy' | 'keep'> & TopicChanges): TopicConfig {
  const stored = { ...config }
  for (const [name, value] of Object.entries(config)) if (isOmitted(name, value)) Reflect.deleteProperty(stored, name)
  return stored as TopicConfig
}

function isOmitted(name: string, value: unknown): boolean {
  return value === undefined || Reflect.get(OMITTED_SETTINGS, name) === value
}

/** The changes for a command: without the end of a setting that the topic does not have, which needs no feature level. */
export function storedChanges(config: TopicConfig, changes: TopicChanges): TopicChanges {
  // As in Kafka, the end of a policy with `compact` ends compaction.
  const endsPolicy = changes.cleanupPolicy === 'delete' && config.cleanupPolicy !== undefined
  const all = Object.entries({ ...(endsPolicy && { keep: 'all' }), ...definedOnly(changes) })
  return Object.fromEntries(all.filter(([name, value]) => name in config || !isOmitted(name, value)))
}

/**
 * @param nodes that may get replicas
 * @throws MillraceError INVALID_ARGUMENT naming the setting, its value and its range
 */
export function checkChanges({ name, config }: TopicInfo, changes: TopicChanges, nodes: number): void {
  if (Object.values(changes).every(value => value === undefined))
    throw new MillraceError('INVALID_ARGUMENT', `topic ${name}: nothing was named that is to be changed`)
  if (changes.partitions !== undefined && changes.partitions < config.partitions)
    throw new MillraceError('INVALID_ARGUMENT', fewerPartitions(name, config))
  checkSettings(changes, nodes)
}

function checkSettings(settings: TopicChanges, nodes: number): void {
  const ranges = numbersOf(TOPIC_FIELDS)
  for (const setting of Object.keys(ranges) as (keyof typeof ranges)[]) {
    const value = settings[setting]
    const { min, max } = setting === 'replication' ? { min: 1, max: nodes } : ranges[setting]
    if (value === undefined || (Number.isSafeInteger(value) && value >= min && value <= max)) continue
    const what = setting === 'replication' ? 'nodes of the cluster; add one for more' : TOPIC_MEANINGS[setting]
    throw new MillraceError('INVALID_ARGUMENT', `${setting} ${value}: must be ${min} to ${max} (${what})`, {
      details: { setting, value, min, max },
    })
  }
  for (const setting of ['keys', 'cleanupPolicy', 'keep'] as const)
    if (settings[setting] !== undefined) checkField(setting, TOPIC_FIELDS[setting], settings[setting])
  const { untilConsumed, retentionMs = 0, retentionBytes = 0, cleanupPolicy = 'delete' } = settings
  if (untilConsumed === true && cleanupPolicy !== 'delete')
    throw new MillraceError('INVALID_ARGUMENT', consumedAndCompact(cleanupPolicy))
  if (untilConsumed !== true || retentionMs + retentionBytes === 0) return
  const why = 'a topic that keeps records until they are consumed has no retentionMs and no retentionBytes'
  throw new MillraceError('INVALID_ARGUMENT', why)
}

/** Partitions are compacted separately, so keys must not move. Topics with Kafka's policies may grow, as they do in Kafka. */
function compactionRefusal(
  name: string,
  { keep, keys, cleanupPolicy, untilConsumed }: TopicConfig,
): string | undefined {
  if (keep === undefined) return undefined
  if (untilConsumed === true)
    return `topic ${name}: keep latest does not go with retention consumed; choose one of them`
  if (keys === true || cleanupPolicy !== undefined) return undefined
  return `topic ${name}: keep latest needs keys; turn keys on, or choose keep all`
}

function fewerPartitions(name: string, { partitions }: Pick<TopicConfig, 'partitions'>): string {
  return `topic ${name} has ${partitions} partitions: there can be more, not fewer; for fewer, create another topic`
}

function consumedAndCompact(cleanupPolicy: string): string {
  return `cleanupPolicy ${cleanupPolicy} does not go with retention consumed: choose cleanupPolicy delete, or a limit of age or size`
}

/**
 * Why a topic cannot go from one configuration to another; undefined if it can. Part of the replicated state, like
 * {@link changedConfig}, so of two changes that exclude each other the later one is refused.
 *
 * @param hasGrown whether the topic has ever got more partitions
 */
export function changeRefusal({ name, config }: TopicInfo, next: TopicConfig, hasGrown: boolean): string | undefined {
  if (next.partitions < config.partitions) return fewerPartitions(name, config)
  if (next.untilConsumed === true && next.cleanupPolicy !== undefined)
    return `topic ${name}: ${consumedAndCompact(next.cleanupPolicy)}`
  const refusal = compactionRefusal(name, next)
  if (refusal !== undefined || next.keys !== true) return refusal
  const advice = 'create a new topic with keys and enough partitions, and copy the records'
  if (hasGrown) return `topic ${name} cannot have keys: it has got more partitions, which moved its keys; ${advice}`
  if (next.partitions === config.partitions) return undefined
  return `topic ${name} cannot have both keys and more than its ${config.partitions} partitions: more would move its keys; ${advice}`
}

/** Part of the replicated state: returning anything else for the same arguments needs a new command. */
export function changedConfig(config: TopicConfig, changes: TopicChanges): TopicConfig {
  const { retentionMs, retentionBytes, replication, untilConsumed } = changes
  const chosen = replication !== undefined && { replicationBy: 'choice' as const }
  const changed = withoutDefaults({ ...config, ...changes, ...chosen })
  if (untilConsumed === true) return { ...changed, retentionMs: 0, retentionBytes: 0 }
  if (retentionMs === undefined && retentionBytes === undefined) return changed
  const { untilConsumed: _, ...limited } = changed
  return limited
}

/** A topic whose replication nobody has chosen has the default as soon as there are enough nodes. Replicated, too. */
export function grownReplication(config: TopicConfig, nodes: number): TopicConfig {
  const replication = Math.min(TOPIC_DEFAULTS.replication, nodes)
  return config.replicationBy === 'default' && config.replication < replication ? { ...config, replication } : config
}

/** Whether users see the same settings. */
export function sameConfig(a: TopicConfig, b: TopicConfig): boolean {
  return isDeepStrictEqual(topicSettings(a), topicSettings(b))
}

/** The settings as messages name them. */
export function configText(config: TopicConfig): string {
  const { partitions, ...others } = topicSettings(config)
  return [`${partitions} partitions`, ...Object.entries(others).map(([name, value]) => `${name} ${value}`)].join(', ')
}

/**
 * Topics as the catalogue describes them, with defaults and rules for their configurations. The leader applies the
 * rules before it proposes a command; a replica that applies the command does not.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  checkField,
  defaultsOf,
  definedOnly,
  EARLIER_DEFAULT_RETENTION_MS,
  MillraceError,
  mayBeDefaultRetention,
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
  /** Age limit for retention; 0 means no limit. */
  readonly retentionMs: number
  /** Whether the topic has lost a limit that may have been a default, and nobody has chosen `retentionMs` since. */
  readonly ageLimitLifted?: true
  /** Size limit for retention; 0 means no limit. */
  readonly retentionBytes: number
  /** Remove a record only once every consumer group has processed it. `retentionMs` and `retentionBytes` are then 0. */
  readonly untilConsumed?: boolean
  /**
   * Whether the user chose `replication`. A `default` value grows with the cluster. Absent if the topic predates this
   * field.
   */
  readonly replicationBy?: 'default' | 'choice'
  /**
   * Whether every replica keeps an index by key; absent if not. Possible only for a topic whose partition count has
   * never changed.
   */
  readonly keys?: boolean
  /** With `compact`, `retentionMs` and `retentionBytes` are ignored (see `retentionLimits`). Defaults to `delete`. */
  readonly cleanupPolicy?: 'compact' | 'compact,delete'
  /** Enables compaction, which removes a record when its key has a newer one. By default, all records are kept. */
  readonly keep?: 'latest'
  /** How long compaction keeps a tombstone. Defaults to one day. */
  readonly tombstoneRetentionMs?: number
  /** Minimum age of a record before it is compacted. Defaults to 0. */
  readonly compactionLagMs?: number
  /** Deadline for purging the bytes of an erased key. Defaults to one day. */
  readonly eraseWithinMs?: number
}

export interface PartitionInfo {
  readonly partition: number
  readonly group: number
  readonly replicas: readonly { readonly replica: number; readonly node: number }[]
}

export interface TopicInfo {
  readonly name: string
  /** Topic ids are never reused. */
  readonly id: number
  readonly config: TopicConfig
  readonly partitions: readonly PartitionInfo[]
  /** The end offsets of the partitions at each restore or recovery. Absent if there was none. See `timelinesOf`. */
  readonly timelines?: readonly TopicTimeline[]
}

/** Whether replicas keep an index by key. A compacted topic has one even without `keys`, to check its tombstones. */
export function hasKeyIndex(topic: Pick<TopicInfo, 'config'> | undefined): boolean {
  return topic?.config.keys === true || topic?.config.keep === 'latest'
}

export interface CreateTopic {
  readonly name: string
  readonly config?: TopicChanges
  readonly ifNotExists: boolean
}

export interface CreatedTopic {
  readonly topic: TopicInfo
  readonly created: boolean
  /** The settings of an existing topic that have got the named values. */
  readonly changed: readonly string[]
  /** The settings that keep another value, which an operator may have set. */
  readonly presumedAltered: readonly string[]
}

/** An update of topic settings. An absent field keeps its value; a value from `OMITTED_SETTINGS` clears the setting. */
export interface TopicChanges extends Partial<Omit<TopicConfig, 'cleanupPolicy' | 'keep'>> {
  readonly keep?: 'all' | 'latest'
  readonly cleanupPolicy?: NonNullable<TopicConfig['cleanupPolicy']> | 'delete'
}

/** The default `replication` is capped at the number of nodes. */
export const TOPIC_DEFAULTS: TopicConfig = withoutDefaults(defaultsOf(numbersOf(TOPIC_FIELDS)))

/**
 * Validates a new topic's configuration and fills in the defaults for a cluster of `nodes` nodes.
 *
 * @throws MillraceError INVALID_NAME; INVALID_ARGUMENT naming the setting, its value and its range
 */
export function resolveConfig({ name, config = {} }: CreateTopic, nodes: number): TopicConfig {
  validateTopicName(name)
  const replication = Math.min(TOPIC_DEFAULTS.replication, nodes)
  const resolved = { ...TOPIC_DEFAULTS, replication, ...definedOnly(config) }
  checkSettings(resolved, nodes)
  const stored = withoutDefaults(resolved)
  const refusal = compactionRefusal(name, stored)
  if (refusal !== undefined) throw new MillraceError('INVALID_ARGUMENT', refusal)
  return stored
}

/** Omits disabled settings, so that a topic without them can be stored at every feature level. */
function withoutDefaults(config: Omit<TopicConfig, 'cleanupPolicy' | 'keep'> & TopicChanges): TopicConfig {
  const stored = { ...config }
  for (const [name, value] of Object.entries(config)) if (isOmitted(name, value)) Reflect.deleteProperty(stored, name)
  return stored as TopicConfig
}

function isOmitted(name: string, value: unknown): boolean {
  return value === undefined || Reflect.get(OMITTED_SETTINGS, name) === value
}

/**
 * The changes to store in a command. Clearing a setting that the topic lacks is omitted, so that it needs no feature
 * level.
 */
export function storedChanges(config: TopicConfig, changes: TopicChanges): TopicChanges {
  // Switching the cleanup policy to `delete` turns compaction off, as in Kafka.
  const endsPolicy = changes.cleanupPolicy === 'delete' && config.cleanupPolicy !== undefined
  const all = Object.entries({ ...(endsPolicy && { keep: 'all' }), ...definedOnly(changes) })
  return Object.fromEntries(all.filter(([name, value]) => name in config || !isOmitted(name, value)))
}

/**
 * @param nodes number of nodes eligible for replicas
 * @throws MillraceError INVALID_ARGUMENT naming the setting, its value and its range
 */
export function checkChanges({ name, config }: TopicInfo, changes: TopicChanges, nodes: number): void {
  if (Object.values(changes).every(value => value === undefined))
    throw new MillraceError('INVALID_ARGUMENT', `topic ${name}: nothing was named that is to be changed`)
  if (changes.partitions !== undefined && changes.partitions < config.partitions)
    throw new MillraceError('INVALID_ARGUMENT', fewerPartitions(name, config))
  checkSettings(changes, nodes)
}

/** @throws MillraceError INVALID_ARGUMENT naming the setting, its value and its range */
export function checkSettings(settings: TopicChanges, nodes: number): void {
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

/**
 * Returns why the compaction settings are invalid, or undefined. Partitions are compacted separately, so compaction
 * requires `keys`, which fixes the partition count. Topics with a Kafka cleanup policy are exempt, as in Kafka.
 */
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
 * Returns the reason why a configuration change is invalid, or undefined. Runs in `apply`, like {@link changedConfig},
 * so the later of two conflicting changes is refused.
 *
 * @param hasGrown whether partitions were ever added to the topic
 */
export function changeRefusal({ name, config }: TopicInfo, next: TopicConfig, hasGrown: boolean): string | undefined {
  if (next.partitions < config.partitions) return fewerPartitions(name, config)
  if (next.untilConsumed === true && next.cleanupPolicy !== undefined)
    return `topic ${name}: ${consumedAndCompact(next.cleanupPolicy)}`
  const refusal = compactionRefusal(name, next)
  if (refusal !== undefined || next.keys !== true) return refusal
  const advice = 'create a new topic with keys and enough partitions, and copy the records'
  if (hasGrown) return `topic ${name} cannot have keys: partitions were added, which moved its keys; ${advice}`
  if (next.partitions === config.partitions) return undefined
  return `topic ${name} cannot have both keys and more than its ${config.partitions} partitions: more would move its keys; ${advice}`
}

/** Applies changes to a topic configuration. Runs in `apply`, so changing its behaviour requires a new command. */
export function changedConfig(config: TopicConfig, changes: TopicChanges): TopicConfig {
  const { retentionMs, retentionBytes, replication, untilConsumed } = changes
  const chosen = replication !== undefined && { replicationBy: 'choice' as const }
  const choosesAge = retentionMs !== undefined || untilConsumed === true
  const { ageLimitLifted: _lifted, ...unmarked } = config
  const changed = withoutDefaults({ ...(choosesAge ? unmarked : config), ...changes, ...chosen })
  if (untilConsumed === true) return { ...changed, retentionMs: 0, retentionBytes: 0 }
  if (retentionMs === undefined && retentionBytes === undefined) return changed
  const { untilConsumed: _, ...limited } = changed
  return limited
}

/**
 * Lifts an age limit that may be a mere default at this feature level. Runs in `apply`, so its behaviour must not
 * change.
 */
export function withoutDefaultRetention(config: TopicConfig, featureLevel: number): TopicConfig {
  if (!mayBeDefaultRetention(config.retentionMs, featureLevel)) return config
  return { ...config, retentionMs: 0, ageLimitLifted: true }
}

/** Whether `retentionMs` says that a topic's lifted limit was meant, or that it was not. */
export function decidesLiftedLimit({ ageLimitLifted }: TopicConfig, retentionMs: number | undefined): boolean {
  return ageLimitLifted === true && (retentionMs === 0 || retentionMs === EARLIER_DEFAULT_RETENTION_MS)
}

/** Raises a default replication factor as nodes join the cluster. Runs in `apply`, so its behaviour must not change. */
export function grownReplication(config: TopicConfig, nodes: number): TopicConfig {
  const replication = Math.min(TOPIC_DEFAULTS.replication, nodes)
  return config.replicationBy === 'default' && config.replication < replication ? { ...config, replication } : config
}

/** Whether two configurations have the same user-visible settings. */
export function sameConfig(a: TopicConfig, b: TopicConfig): boolean {
  return isDeepStrictEqual(topicSettings(a), topicSettings(b))
}

/** Formats the settings for error messages. */
export function configText(config: TopicConfig): string {
  const { partitions, ...others } = topicSettings(config)
  return [`${partitions} partitions`, ...Object.entries(others).map(([name, value]) => `${name} ${value}`)].join(', ')
}

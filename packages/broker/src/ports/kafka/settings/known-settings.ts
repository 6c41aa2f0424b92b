/**
 * Kafka's topic configs. Five of them change a topic. For the others, only values that match Millrace's fixed behaviour
 * are accepted. Configs that merely tune Kafka's files accept any value. docs/concepts/from-kafka.md lists them all.
 */
import { LIMITS, TOPIC_FIELDS } from '@millrace/record'
import type { TopicChanges, TopicConfig } from '@millrace/topics'
import { BOOLEAN, FRACTION, INT, LIST, LONG, LONG_MAX, type SettingType, TEXT } from './setting-types.ts'

/** Changes of a topic's retention and compaction, in the form that TopicService accepts. */
export interface SettingChanges {
  readonly retentionMs?: bigint
  readonly retentionBytes?: bigint
  readonly cleanupPolicy?: NonNullable<TopicChanges['cleanupPolicy']>
  readonly keep?: NonNullable<TopicChanges['keep']>
  readonly tombstoneRetentionMs?: bigint
  readonly compactionLagMs?: bigint
}

/** The topic properties that determine whether a config value is acceptable. */
export type Judged = Pick<TopicConfig, 'replication' | 'untilConsumed'> & Pick<TopicChanges, 'cleanupPolicy' | 'keep'>
export type Described = Pick<
  TopicConfig,
  'replication' | 'retentionMs' | 'retentionBytes' | 'cleanupPolicy' | 'keep' | CompactionTime
>

type CompactionTime = 'tombstoneRetentionMs' | 'compactionLagMs'

/** The resulting topic changes, or the reason why the config value is rejected. */
type Verdict = SettingChanges | string

export interface KnownSetting {
  /** The config's type id in the Kafka protocol. */
  readonly type: number
  judge(text: string, topic: Judged): Verdict
  /**
   * Renders the config value that Kafka clients see. Absent for configs that have no meaning in Millrace and are not
   * listed.
   */
  readonly show?: (topic: Described) => string
  /** The default value. Set only for configs that actually change a topic. */
  readonly initial?: string
}

const NO_CHANGE: SettingChanges = {}

function setting<T>(type: SettingType<T>, judge: (value: T, topic: Judged) => Verdict): KnownSetting {
  return {
    type: type.id,
    judge: (text, topic) => {
      const value = type.read(text)
      return value === undefined ? `it has to be ${type.expected}` : judge(value, topic)
    },
  }
}

function fixed<T>(type: SettingType<T>, shown: string, holds: (value: T) => boolean, reason: string): KnownSetting {
  return { ...setting(type, value => (holds(value) ? NO_CHANGE : reason)), show: () => shown }
}

function withoutEffect<T>(type: SettingType<T>, names: readonly string[]): Record<string, KnownSetting> {
  return Object.fromEntries(names.map(name => [name, setting(type, () => NO_CHANGE)]))
}

/** Maps a retention config. In Kafka, -1 is unlimited and 0 deletes immediately; in Millrace, 0 is unlimited. */
function retention(field: 'retentionMs' | 'retentionBytes'): KnownSetting {
  const { fallback, max } = TOPIC_FIELDS[field]
  const judge = (limit: bigint): Verdict => {
    if (limit === 0n) return 'records cannot be removed at once; the least is 1, and -1 sets no limit'
    // Kafka treats any negative retention.bytes as unlimited, but only -1 for retention.ms.
    if (limit < -1n && field === 'retentionMs') return 'it has to be above 0, or -1 for no limit'
    return { [field]: limit < 0n || limit > max ? 0n : limit }
  }
  return { ...setting(LONG, judge), show: topic => String(topic[field] || -1), initial: String(fallback || -1) }
}

function compactionTime(field: CompactionTime): KnownSetting {
  const { fallback, max } = TOPIC_FIELDS[field]
  const judge = (ms: bigint): Verdict =>
    ms < 0n ? 'it has to be 0 at least' : { [field]: ms > max ? BigInt(max) : ms }
  return { ...setting(LONG, judge), show: topic => String(topic[field] ?? fallback), initial: String(fallback) }
}

export const CLEANUP_POLICY = 'cleanup.policy'

/** The policy that Kafka clients see. `keep: 'latest'` without a policy compacts, and retention applies too. */
export function shownPolicy({ cleanupPolicy, keep }: Judged): NonNullable<TopicChanges['cleanupPolicy']> {
  return cleanupPolicy ?? (keep === 'latest' ? 'compact,delete' : 'delete')
}

function judgePolicy(items: readonly string[]): Verdict {
  const cleanupPolicy = TOPIC_FIELDS.cleanupPolicy.choices.find(choice => choice === items.toSorted().join())
  return cleanupPolicy === undefined ? 'it has to be delete, compact, or both' : { cleanupPolicy }
}

/**
 * Rejects a finite max.compaction.lag.ms on compacted topics: users rely on it for timely deletion, which compaction
 * does not guarantee.
 */
function judgeCompactionDeadline(ms: bigint, topic: Judged): Verdict {
  if (ms === LONG_MAX || shownPolicy(topic) === 'delete') return NO_CHANGE
  return 'compaction has no deadline'
}

function majorityOf({ replication }: Judged): number {
  return Math.floor(replication / 2) + 1
}

function judgeReplicasInSync(count: bigint, topic: Judged): Verdict {
  if (count < 1n) return 'it has to be 1 at least'
  if (count <= majorityOf(topic)) return NO_CHANGE
  return `an append waits for a majority of the replicas, which is ${majorityOf(topic)} of ${topic.replication}`
}

/** Accepted range of max.message.bytes, which covers Kafka's past defaults and Millrace's limit. */
const MESSAGE_BYTES = { min: 1_000_000n, max: 1_048_588n } as const
/**
 * Default of message.timestamp.after.max.ms since Kafka 4.0. Setting it is equivalent to omitting it, so it is
 * accepted.
 */
const AHEAD_MS_DEFAULT = 3_600_000n

function anyTimes(...defaults: readonly bigint[]): KnownSetting {
  const holds = (ms: bigint): boolean => ms === LONG_MAX || defaults.includes(ms)
  return fixed(LONG, String(LONG_MAX), holds, 'records are accepted whatever their times are')
}

const ANY_TIMES = anyTimes()
const NOT_THROTTLED = fixed(LIST, '', replicas => replicas.length === 0, 'replication is not throttled')

const SETTINGS: Readonly<Record<string, KnownSetting>> = {
  'retention.ms': retention('retentionMs'),
  'retention.bytes': retention('retentionBytes'),
  [CLEANUP_POLICY]: {
    ...setting(LIST, judgePolicy),
    show: shownPolicy,
    initial: 'delete',
  },
  'delete.retention.ms': compactionTime('tombstoneRetentionMs'),
  'min.compaction.lag.ms': compactionTime('compactionLagMs'),
  'max.compaction.lag.ms': setting(LONG, judgeCompactionDeadline),
  'min.insync.replicas': { ...setting(INT, judgeReplicasInSync), show: topic => String(majorityOf(topic)) },
  'compression.type': fixed(
    TEXT,
    'producer',
    type => type === 'producer',
    'consumers get records as their producer has compressed them',
  ),
  'max.message.bytes': fixed(
    INT,
    String(LIMITS.recordBytesMax),
    bytes => bytes >= MESSAGE_BYTES.min && bytes <= MESSAGE_BYTES.max,
    `every topic takes records of up to ${LIMITS.recordBytesMax} bytes`,
  ),
  'message.timestamp.type': fixed(
    TEXT,
    'CreateTime',
    type => type === 'CreateTime',
    'records keep the times of producers',
  ),
  'message.timestamp.before.max.ms': ANY_TIMES,
  'message.timestamp.after.max.ms': anyTimes(AHEAD_MS_DEFAULT),
  'unclean.leader.election.enable': fixed(BOOLEAN, 'false', is => !is, 'a leader has all acknowledged records'),
  'remote.storage.enable': fixed(BOOLEAN, 'false', is => !is, 'records are stored on the nodes only'),
  'leader.replication.throttled.replicas': NOT_THROTTLED,
  'follower.replication.throttled.replicas': NOT_THROTTLED,
  // `message.timestamp.difference.max.ms` was removed in Kafka 4.
  'message.timestamp.difference.max.ms': setting(LONG, (ms, topic) => ANY_TIMES.judge(String(ms), topic)),
  ...withoutEffect(INT, ['segment.bytes', 'segment.index.bytes', 'index.interval.bytes']),
  ...withoutEffect(LONG, ['segment.ms', 'segment.jitter.ms', 'file.delete.delay.ms', 'flush.messages', 'flush.ms']),
  ...withoutEffect(BOOLEAN, ['preallocate', 'message.downconversion.enable']),
  ...withoutEffect(TEXT, ['message.format.version']),
  ...withoutEffect(FRACTION, ['min.cleanable.dirty.ratio']),
  // In Kafka, the following configs matter only with remote storage or topic-level compression, both rejected above.
  ...withoutEffect(LONG, ['local.retention.ms', 'local.retention.bytes']),
  ...withoutEffect(BOOLEAN, ['remote.log.copy.disable', 'remote.log.delete.on.disable']),
  ...withoutEffect(INT, ['compression.gzip.level', 'compression.lz4.level', 'compression.zstd.level']),
}

export const KNOWN_SETTINGS: ReadonlyMap<string, KnownSetting> = new Map(Object.entries(SETTINGS))

/** The settings of a topic. */
import { MillraceError } from './errors.ts'
import { definedOnly, mapFields, type NumbersOf, numbersOf, otherValues, type ValuesOf } from './fields.ts'
import { LIMITS } from './limits.ts'

export const TOPIC_FIELDS = {
  partitions: { kind: 'number', min: 1, max: LIMITS.partitionsPerTopicMax as number, fallback: 3 },
  replication: { kind: 'number', min: 1, max: 4_294_967_295, fallback: 3 },
  retentionMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 0 },
  retentionBytes: { kind: 'size', min: 0, max: 9_007_199_254_740_991, fallback: 0 },
  retention: { kind: 'choice', choices: ['consumed'] },
  keys: { kind: 'choice', choices: [true, false], fallback: false },
  cleanupPolicy: { kind: 'choice', choices: ['delete', 'compact', 'compact,delete'], fallback: 'delete' },
  keep: { kind: 'choice', choices: ['all', 'latest'], fallback: 'all' },
  tombstoneRetentionMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 86_400_000 },
  compactionLagMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 0 },
  eraseWithinMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 86_400_000 },
} as const

export const TOPIC_MEANINGS: Readonly<Record<keyof typeof TOPIC_FIELDS, string>> = {
  partitions: 'number of partitions; records of one partition are in order',
  replication: 'replicas of each partition; by default fewer where there are fewer nodes',
  retentionMs: 'age at which records may be removed; 0 keeps them',
  retentionBytes: 'size of a partition above which its oldest records may be removed; 0 sets no limit',
  retention:
    '"consumed" keeps each record until all consumer groups have consumed it, instead of the age and size limits',
  keys: 'keep an index by key, for look-ups, reads of one key and conditions; the topic then gets no more partitions',
  cleanupPolicy:
    'with "compact" the age and size limits do not apply, and with "compact,delete" they do; only keep starts compaction',
  keep: '"latest" compacts the topic to the newest record of each key; it needs keys',
  tombstoneRetentionMs:
    'how long a tombstone stays after compaction or erasing has removed the older records of its key',
  compactionLagMs: 'age below which compaction leaves records alone',
  eraseWithinMs: 'deadline for removing an erased key from the files; nodes start after half of it',
}

export type TopicSettings = ValuesOf<typeof TOPIC_FIELDS>

type Numbers<Value> = Readonly<Record<keyof NumbersOf<typeof TOPIC_FIELDS>, Value>>
type CompactionTime = 'tombstoneRetentionMs' | 'compactionLagMs' | 'eraseWithinMs'

/** The defaults of the settings that a topic's description omits unless they were changed. */
export const OMITTED_SETTINGS = {
  keys: false,
  cleanupPolicy: 'delete',
  keep: 'all',
  tombstoneRetentionMs: TOPIC_FIELDS.tombstoneRetentionMs.fallback as number,
  compactionLagMs: 0,
  eraseWithinMs: TOPIC_FIELDS.eraseWithinMs.fallback as number,
} as const

/**
 * Topic settings as stored in a message or the catalogue. `untilConsumed` is the stored form of `retention:
 * 'consumed'`.
 */
interface StoredSettings extends Partial<Numbers<number | bigint | undefined>> {
  readonly untilConsumed?: boolean
  readonly keys?: boolean | undefined
  readonly cleanupPolicy?: string | undefined
  readonly keep?: string | undefined
}

/** An existing topic's settings as shown to users, without the defaults in {@link OMITTED_SETTINGS}. */
interface ShownSettings extends Omit<Numbers<number>, CompactionTime>, Partial<Pick<Numbers<number>, CompactionTime>> {
  readonly keep?: 'latest'
  readonly retention?: 'consumed'
  readonly keys?: true
  readonly cleanupPolicy?: 'compact' | 'compact,delete'
}

/** Converts stored topic settings to their user-facing form. */
export function topicSettings(stored: StoredSettings): ShownSettings {
  const { untilConsumed, keys, cleanupPolicy, keep } = stored
  const { tombstoneRetentionMs, compactionLagMs, eraseWithinMs, ...numbers } = mapFields(
    numbersOf(TOPIC_FIELDS),
    name => Number(stored[name] ?? 0),
  )
  return {
    ...numbers,
    ...(untilConsumed === true && { retention: 'consumed' }),
    ...(keys === true && { keys }),
    ...((cleanupPolicy === 'compact' || cleanupPolicy === 'compact,delete') && { cleanupPolicy }),
    ...(keep === 'latest' && { keep }),
    ...(stored.tombstoneRetentionMs !== undefined && { tombstoneRetentionMs }),
    ...(compactionLagMs > 0 && { compactionLagMs }),
    ...(stored.eraseWithinMs !== undefined && { eraseWithinMs }),
  }
}

/** The effective retention limits, where 0 means unlimited. With `cleanupPolicy: 'compact'` neither applies. */
export function retentionLimits(stored: StoredSettings): Pick<Numbers<number>, 'retentionMs' | 'retentionBytes'> {
  const { retentionMs = 0, retentionBytes = 0 } = stored.cleanupPolicy === 'compact' ? {} : stored
  return { retentionMs: Number(retentionMs), retentionBytes: Number(retentionBytes) }
}

/** The age limit that a topic got by default below {@link CHOSEN_RETENTION_LEVEL}: seven days. */
export const EARLIER_DEFAULT_RETENTION_MS = 604_800_000
/** From this feature level on, every age limit in the catalogue is one that somebody has chosen. */
export const CHOSEN_RETENTION_LEVEL = 23

/** Whether an age limit may be a mere default. Such a limit must remove nothing. */
export function mayBeDefaultRetention(retentionMs: number | bigint | undefined, featureLevel: number): boolean {
  return featureLevel < CHOSEN_RETENTION_LEVEL && Number(retentionMs) === EARLIER_DEFAULT_RETENTION_MS
}

type TopicConfigJson = { readonly untilConsumed?: boolean } & {
  readonly [name in Exclude<keyof TopicSettings, 'retention'>]?: NonNullable<TopicSettings[name]>
}

/** A `TopicConfig` message with these settings, as JSON. */
export function topicConfigJson({ retention, ...others }: TopicSettings): TopicConfigJson {
  return { ...definedOnly(others), ...(retention === 'consumed' && { untilConsumed: true }) }
}

/**
 * Awaits a call that creates or alters a topic, and checks that newer settings took effect. Older nodes silently drop
 * unknown settings, and then refuse a change that has no others.
 *
 * @throws MillraceError UNSUPPORTED if a setting was dropped, or the call's own error
 */
export async function withKnownSettings<Answer extends TopicAnswer>(
  { name, ifNotExists = false }: { readonly name: string; readonly ifNotExists?: boolean },
  { keys, cleanupPolicy, keep, tombstoneRetentionMs, compactionLagMs, eraseWithinMs }: TopicSettings,
  answer: Promise<Answer>,
): Promise<Answer> {
  const wanted = definedOnly({ keys, cleanupPolicy, keep, tombstoneRetentionMs, compactionLagMs, eraseWithinMs })
  const names = Object.keys(wanted).join(' and ')
  if (names === '') return answer
  const unsupported = (outcome: string): MillraceError =>
    new MillraceError('UNSUPPORTED', `topic ${name} ${outcome}: a node does not know ${names} yet; upgrade all nodes`)
  const answered = await answer.catch((error: unknown) => {
    const isEmpty = error instanceof MillraceError && error.message.includes('nothing was named')
    throw isEmpty ? unsupported('is not changed') : error
  })
  if (ifNotExists && answered.created !== true) return answered
  const others = otherValues(TOPIC_FIELDS, wanted, {
    ...OMITTED_SETTINGS,
    ...topicSettings(answered.topic?.config ?? {}),
  })
  if (others !== '') throw unsupported(`exists now and has ${others}`)
  return answered
}

interface TopicAnswer {
  readonly topic?: { readonly config?: StoredSettings | undefined } | undefined
  readonly created?: boolean
}

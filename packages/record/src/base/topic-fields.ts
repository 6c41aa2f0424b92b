/** The settings of a topic. */
import { MillraceError } from './errors.ts'
import { definedOnly, mapFields, type NumbersOf, numbersOf, otherValues, type ValuesOf } from './fields.ts'
import { LIMITS } from './limits.ts'

export const TOPIC_FIELDS = {
  partitions: { kind: 'number', min: 1, max: LIMITS.partitionsPerTopicMax as number, fallback: 3 },
  replication: { kind: 'number', min: 1, max: 4_294_967_295, fallback: 3 },
  retentionMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 604_800_000 },
  retentionBytes: { kind: 'size', min: 0, max: 9_007_199_254_740_991, fallback: 0 },
  retention: { kind: 'choice', choices: ['consumed'] },
  keys: { kind: 'choice', choices: [true, false], fallback: false },
  cleanupPolicy: { kind: 'choice', choices: ['delete', 'compact', 'compact,delete'], fallback: 'delete' },
} as const

export const TOPIC_MEANINGS: Readonly<Record<keyof typeof TOPIC_FIELDS, string>> = {
  partitions: 'number of partitions; records of one partition are in order',
  replication: 'replicas of each partition; by default fewer where there are fewer nodes',
  retentionMs: 'age at which records may be removed; 0 keeps them',
  retentionBytes: 'size of a partition above which its oldest records may be removed; 0 sets no limit',
  retention: '"consumed" keeps each record until all consumer groups have done it, instead of the two limits',
  keys: 'keep an index by key, for look-ups, reads of one key and conditions; the topic then gets no more partitions',
  cleanupPolicy: '"compact" keeps every record, whatever the two limits say; with "compact,delete" they count',
}

export type TopicSettings = ValuesOf<typeof TOPIC_FIELDS>

type Numbers<Value> = Readonly<Record<keyof NumbersOf<typeof TOPIC_FIELDS>, Value>>

/** Settings in a message or the catalogue. `untilConsumed` is the stored form of `retention: 'consumed'`. */
interface StoredSettings extends Partial<Numbers<number | bigint | undefined>> {
  readonly untilConsumed?: boolean
  readonly keys?: boolean | undefined
  readonly cleanupPolicy?: string | undefined
}

/** The settings of a topic that exists. Those that are no numbers are absent where they have their default. */
interface ShownSettings extends Numbers<number> {
  readonly retention?: 'consumed'
  readonly keys?: true
  readonly cleanupPolicy?: 'compact' | 'compact,delete'
}

/** The settings that a message or the catalogue has, as users see them. */
export function topicSettings(stored: StoredSettings): ShownSettings {
  const { untilConsumed, keys, cleanupPolicy } = stored
  return {
    ...mapFields(numbersOf(TOPIC_FIELDS), name => Number(stored[name] ?? 0)),
    ...(untilConsumed === true && { retention: 'consumed' }),
    ...(keys === true && { keys }),
    ...((cleanupPolicy === 'compact' || cleanupPolicy === 'compact,delete') && { cleanupPolicy }),
  }
}

/** The limits of age and size that count, where 0 is none. `compact` keeps every record, whatever is set. */
export function retentionLimits(stored: StoredSettings): Pick<Numbers<number>, 'retentionMs' | 'retentionBytes'> {
  const { retentionMs = 0, retentionBytes = 0 } = stored.cleanupPolicy === 'compact' ? {} : stored
  return { retentionMs: Number(retentionMs), retentionBytes: Number(retentionBytes) }
}

type TopicConfigJson = { readonly untilConsumed?: boolean } & {
  readonly [name in Exclude<keyof TopicSettings, 'retention'>]?: NonNullable<TopicSettings[name]>
}

/** A `TopicConfig` message with these settings, as JSON. */
export function topicConfigJson({ retention, ...others }: TopicSettings): TopicConfigJson {
  return { ...definedOnly(others), ...(retention === 'consumed' && { untilConsumed: true }) }
}

/** What a topic has where it does not show these settings. */
const OFF = { keys: false, cleanupPolicy: 'delete' } as const

/** What to tell somebody who wanted these settings of a topic that exists with others; undefined if it has them. */
export function otherTopicSettings(name: string, wanted: TopicSettings, found: TopicSettings): string | undefined {
  // Both limits are 0 in such a topic, and its records go all the same.
  const isConsumed = found.retention && !wanted.retention && (wanted.retentionMs ?? wanted.retentionBytes) !== undefined
  const others = otherValues(TOPIC_FIELDS, wanted, { ...OFF, ...found }) || (isConsumed && 'retention consumed')
  return others
    ? `topic ${name} has ${others}. Settings count when it is created: topics.alter changes them`
    : undefined
}

/**
 * The answer to a call that creates or changes a topic. Nodes below feature level 10 leave out `keys` and `cleanupPolicy`
 * without a word, and then refuse a change that names nothing else.
 *
 * @throws MillraceError UNSUPPORTED where that has happened; what `answer` throws
 */
export async function withKnownSettings<Answer extends TopicAnswer>(
  { name, ifNotExists = false }: { readonly name: string; readonly ifNotExists?: boolean },
  { keys, cleanupPolicy }: TopicSettings,
  answer: Promise<Answer>,
): Promise<Answer> {
  const wanted = definedOnly({ keys, cleanupPolicy })
  const names = Object.keys(wanted).join(' and ')
  if (names === '') return answer
  const unsupported = (outcome: string): MillraceError =>
    new MillraceError('UNSUPPORTED', `topic ${name} ${outcome}: a node does not know ${names} yet; upgrade all nodes`)
  const answered = await answer.catch((error: unknown) => {
    const isEmpty = error instanceof MillraceError && error.message.includes('nothing was named')
    throw isEmpty ? unsupported('is not changed') : error
  })
  if (ifNotExists && answered.created !== true) return answered
  const others = otherValues(TOPIC_FIELDS, wanted, { ...OFF, ...topicSettings(answered.topic?.config ?? {}) })
  if (others !== '') throw unsupported(`exists now and has ${others}`)
  return answered
}

interface TopicAnswer {
  readonly topic?: { readonly config?: StoredSettings | undefined } | undefined
  readonly created?: boolean
}

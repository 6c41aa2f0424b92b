/** The settings of a topic. */
import { definedOnly, mapFields, type NumbersOf, numbersOf, otherValues, type ValuesOf } from './fields.ts'
import { LIMITS } from './limits.ts'

export const TOPIC_FIELDS = {
  partitions: { kind: 'number', min: 1, max: LIMITS.partitionsPerTopicMax as number, fallback: 3 },
  replication: { kind: 'number', min: 1, max: 4_294_967_295, fallback: 3 },
  retentionMs: { kind: 'duration', min: 0, max: 9_007_199_254_740_991, fallback: 604_800_000 },
  retentionBytes: { kind: 'size', min: 0, max: 9_007_199_254_740_991, fallback: 0 },
  retention: { kind: 'choice', choices: ['consumed'] },
} as const

export const TOPIC_MEANINGS: Readonly<Record<keyof typeof TOPIC_FIELDS, string>> = {
  partitions: 'number of partitions; records of one partition are in order',
  replication: 'replicas of each partition; by default fewer where there are fewer nodes',
  retentionMs: 'age at which records may be removed; 0 keeps them',
  retentionBytes: 'size of a partition above which its oldest records may be removed; 0 sets no limit',
  retention: '"consumed" keeps each record until all consumer groups have done it, instead of the two limits',
}

export type TopicSettings = ValuesOf<typeof TOPIC_FIELDS>

type Numbers<Value> = Readonly<Record<keyof NumbersOf<typeof TOPIC_FIELDS>, Value>>

/** The settings that a message or the catalogue has: `untilConsumed` is the stored form of `retention: 'consumed'`. */
export function topicSettings(
  stored: Partial<Numbers<number | bigint | undefined>> & { readonly untilConsumed?: boolean },
): Numbers<number> & Pick<TopicSettings, 'retention'> {
  const numbers = mapFields(numbersOf(TOPIC_FIELDS), name => Number(stored[name] ?? 0))
  return { ...numbers, ...(stored.untilConsumed === true && { retention: 'consumed' }) }
}

/** A `TopicConfig` message with these settings, as JSON. */
export function topicConfigJson({
  retention,
  ...numbers
}: TopicSettings): Partial<Numbers<number>> & { readonly untilConsumed?: boolean } {
  return { ...definedOnly(numbers), ...(retention === 'consumed' && { untilConsumed: true }) }
}

/** What to tell somebody who wanted these settings of a topic that exists with others; undefined if it has them. */
export function otherTopicSettings(name: string, wanted: TopicSettings, found: TopicSettings): string | undefined {
  // Both limits are 0 in such a topic, and its records go all the same.
  const isConsumed = found.retention && !wanted.retention && (wanted.retentionMs ?? wanted.retentionBytes) !== undefined
  const others = otherValues(TOPIC_FIELDS, wanted, found) || (isConsumed && 'retention consumed')
  return others
    ? `topic ${name} has ${others}. Settings count when it is created: topics.alter changes them`
    : undefined
}

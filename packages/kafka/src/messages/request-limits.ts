/**
 * How much a request may contain. Every list of a request has a limit, by the name of its field. A list inside another one
 * counts with its total in the request. A cluster has up to 10,000 topics and 100,000 partitions.
 */

export const REQUEST_LIMITS = {
  /** For each list that the table below does not name: topics, groups, members. */
  itemsMax: 20_000,
  /** All of them, in the head and in the body. */
  taggedFieldsMax: 10_000,
  /** One text, as in Kafka. */
  textBytesMax: 32_767,
  /** All texts together. */
  textsBytesMax: 8 * 1_048_576,
} as const

const ITEMS_MAX: ReadonlyMap<string, number> = new Map([
  ['partitions', 100_000],
  ['partitionData', 100_000],
  ['partitionIndexes', 100_000],
  ['configs', 100_000],
  ['configurationKeys', 100_000],
  ['protocols', 100],
  ['statesFilter', 100],
  ['typesFilter', 100],
])

export function itemsMaxOf(field: string): number {
  return ITEMS_MAX.get(field) ?? REQUEST_LIMITS.itemsMax
}

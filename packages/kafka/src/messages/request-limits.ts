/**
 * Limits on Kafka requests. Each array is limited by its field name, and nested arrays count in total across the
 * request. The limits allow for a cluster of 10,000 topics and 100,000 partitions.
 */

export const REQUEST_LIMITS = {
  /** Default item limit of an array, such as topics, consumer groups or members. */
  itemsMax: 20_000,
  /** Maximum tagged fields in a request's header and body together. */
  taggedFieldsMax: 10_000,
  /** Maximum size of one string, as in Kafka. */
  textBytesMax: 32_767,
  /** Maximum total size of a request's strings. */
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

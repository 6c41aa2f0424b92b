/** The stored position of each record of an append. */

export interface StoredPosition {
  readonly offset: number
  /** The append time, in milliseconds since 1970. */
  readonly timestamp: number
  /** Set if a record with the same id was already stored. */
  readonly duplicate?: true
  /** The partition of a duplicate's original record, if it is not the responding one. */
  readonly partition?: number
}

/** A partition's response to an append. */
export interface StoredBatch {
  readonly baseOffset: number
  readonly timestamp: number
  /** Records that were not stored, because the partition has one with the same id. */
  readonly known?:
    | readonly {
        readonly record: number
        readonly partition?: number
        readonly offset: number
        readonly timestamp: number
      }[]
    | undefined
}

/** @param count the number of records in the append, including duplicates */
export function storedPositions(
  { baseOffset, timestamp, known = [] }: StoredBatch,
  count: number,
): readonly StoredPosition[] {
  const earlier = new Map(known.map(({ record, ...place }) => [record, place]))
  let next = baseOffset
  return Array.from({ length: count }, (_, record) => {
    const place = earlier.get(record)
    if (place === undefined) return { offset: next++, timestamp }
    return { ...place, duplicate: true }
  })
}

/** The stored key of a delayed or parked record. A group without order needs it, because its records have no locks. */
export interface KeyMarks {
  /** The key hash. Absent if the record has no key or the leader did not know it. */
  readonly key?: number | undefined
  /** Whether all records of the key wait until this one is due. */
  readonly holdsKey?: boolean | undefined
}

/** Copies a record's key hash and whether it postpones its key, omitting protobuf default values. */
export function keyMarksOf({ key = 0, holdsKey = false }: KeyMarks): {
  readonly key?: number
  readonly holdsKey?: true
} {
  return { ...(key !== 0 && { key }), ...(holdsKey && { holdsKey }) }
}

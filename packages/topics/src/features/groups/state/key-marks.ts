/** What is stored about the key of a record that comes again or is parked, in a group without order. Such a record has no lock. */
export interface KeyMarks {
  /** The hash of the key. Absent: the record has none, or the leader did not know it. */
  readonly key?: number | undefined
  /** Whether all records of the key wait until this one is due. */
  readonly holdsKey?: boolean | undefined
}

/** The marks that are set, without the defaults of a decoded message. */
export function keyMarksOf({ key = 0, holdsKey = false }: KeyMarks): {
  readonly key?: number
  readonly holdsKey?: true
} {
  return { ...(key !== 0 && { key }), ...(holdsKey && { holdsKey }) }
}

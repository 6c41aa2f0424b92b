/** Bounds of what a partition keeps for one consumer group. Every replica applies them alike, so they never change. */
export const CONSUMER_LIMITS = {
  /** How far above the first unsettled record others may be settled. */
  offsetsAheadMax: 262_144,
  /**
   * Records that members hold, that wait for another attempt, or that are parked, together. Then no new record is handed
   * out, since each may fail.
   */
  openMax: 16_384,
  /** Ranges of records that were cancelled, dropped or removed. */
  outcomeRangesMax: 1_024,
  /** Of the text that says why a record failed. */
  errorCharactersMax: 200,
} as const

/** What the `lock` of a record without a key is: it never waits for another one. */
export const NO_LOCK = 0

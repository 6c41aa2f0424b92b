/**
 * Limits on a consumer group's state in one partition. They are part of the replicated state machine and must not
 * change.
 */
export const CONSUMER_LIMITS = {
  /** The size of the window: how far above the first unsettled record that is not deferred others may be settled. */
  offsetsAheadMax: 262_144,
  /** Consecutive offsets whose deferred records share a checkpoint entry. */
  deferredRowOffsets: 4_096,
  /** Deferred records that a group may have even if the node's memory for them is used up. */
  deferredAlways: 65_536,
  /** Blocked keys for which a leader has queues even if the node's memory for them is used up. */
  blockedKeysAlways: 4_096,
  /**
   * Maximum records that are held, awaiting a retry or parked. At the limit no new record is handed out, since each may
   * fail.
   */
  openMax: 16_384,
  /** The leader pauses no further key at this number. Apply does not check it. */
  pausedKeysMax: 65_536,
  /** Maximum remembered ranges of records that were cancelled, dropped or removed. */
  outcomeRangesMax: 1_024,
  /** Maximum length of a record's failure reason. */
  errorCharactersMax: 200,
} as const

/** The lock value of a record that never waits for another one, such as a record without a key. */
export const NO_LOCK = 0

/** The lock of all records of a group with the order `partition`. */
export const PARTITION_LOCK = 1

/** The longest time for which a cancelled record locks its key. Earlier SDKs never report the end of its handler. */
export const CANCEL_LOCK_MS = 45_000

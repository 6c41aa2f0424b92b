/**
 * Batch sizes for work and page sizes for stored state. Simulations shrink them before opening a partition, so that a
 * few records reach every limit. Nothing else may change them.
 */
export const WORK_SIZES = {
  /**
   * Scheduled records or record ids per page, which is one checkpoint entry: a multiple of 4, at most 256. Part of the
   * stored format.
   */
  pageRows: 256,
  /**
   * Scheduled records or record ids whose states share one checkpoint entry: a multiple of `pageRows`. Part of the
   * stored format.
   */
  blockRows: 8_192,
  /**
   * Minimum growth between two samples of a partition's bytes in entries without records. Part of the stored format.
   */
  usageMarkBytesMin: 1_048_576,
  /** Records that one change of a consumer group hands out at most. */
  plannedRecords: 4_096,
  /** A log entry of consumer group changes is full once it covers this many records. */
  entryRecords: 4_096,
  /** Members with this much credit get more records before the previous hand-out is durable. */
  largeCredit: 1_024,
  /**
   * Records whose keys are scanned at a time, so that a backlogged consumer group reads only slightly ahead of its
   * hand-outs.
   */
  scannedRecords: 256,
  /** Records that one change of a consumer group defers at most. */
  deferredRecords: 4_096,
  /** Deferred records that a new leader queues before it lets other work run. */
  queuedDeferredRecords: 65_536,
  /** Consecutive offsets among which a leader reads the keys of records with stopped hashes at a time. */
  stoppedOffsets: 4_096,
  /** Dead letters per entry. */
  letters: 1_024,
  /** An entry of dead letters is full at this size. */
  letterBytes: 262_144,
  /** Bytes of the log that are read for one entry of dead letters. */
  letterReadBytes: 4_194_304,
  /** Scheduled records per entry when they are copied forward in the log. */
  copiedRecords: 512,
  /** Scheduled records per transfer to another partition. */
  leavingRecords: 512,
  /** Due records released per entry. */
  releasedRecords: 512,
  /** Recurring schedules whose next occurrence is computed in one step. Each takes up to 0.4 ms. */
  repeatedRecords: 64,
  /** Maximum scheduled records that one request examines when searching by id prefix. */
  comparedRecords: 2_048,
  /** Pages of the schedule table per log entry in a resync. */
  pagesPerEntry: 256,
  /**
   * The in-memory key index is flushed to a table at this many entries. The margin below 65,536 usually keeps the last
   * batch from doubling its arrays.
   */
  keyTableEntries: 57_344,
  /** Number of key index tables of one level that are merged into one table of the next. */
  keyTablesMerged: 8,
  /** Entries per page of a key index table: 511 fill 4 KiB. */
  keyPageEntries: 511,
  /** Bits of the hash of a key. With few of them, keys collide. */
  keyHashBits: 32,
  /** Records that a read by key looks up in the index at a time. */
  keyCandidates: 256,
} as const

/**
 * Time budget for the disk reads of one call. A client times out on a silent node, and would retry a long call
 * indefinitely.
 */
export const READ_MS_MAX = 500

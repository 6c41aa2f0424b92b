/**
 * How much is done at a time, and in which portions state is stored. A simulation makes them small before it opens a
 * partition, so that few records reach every limit. Nothing else may change them.
 */
export const WORK_SIZES = {
  /** Rows that share an entry of a checkpoint: a multiple of 4, at most 256. Part of the stored state. */
  pageRows: 256,
  /** Rows whose states share an entry: a multiple of `pageRows`. Part of the stored state. */
  blockRows: 8_192,
  /** Between two marks of a partition's log usage, at least. Part of the stored state. */
  usageMarkBytesMin: 1_048_576,
  /** Records that one change of a consumer group hands out at most. */
  plannedRecords: 4_096,
  /** An entry that says something of so many records of consumer groups is full. */
  entryRecords: 4_096,
  /** Members with so much room get more before the last hand-out is on a disk. */
  largeRoom: 1_024,
  /** Records whose keys are taken in at a time. A group in a backlog knows few more than it hands out. */
  scannedRecords: 256,
  /** Waiting records that share an entry when they are written again. */
  copiedRecords: 512,
  /** Records that travel to another partition together. */
  leavingRecords: 512,
  /** Records that are due and share an entry. */
  releasedRecords: 512,
  /** Repeated records whose next time is worked out in one go, which takes up to 0.4 ms for each. */
  repeatedRecords: 64,
  /** Waiting records whose ids one call compares with a prefix. */
  comparedRecords: 2_048,
  /** Pages of waiting records in one entry. */
  pagesAtOnce: 256,
  /** Entries of the index by key at which memory becomes a table. The last batch usually still fits into 65,536. */
  keyTableEntries: 57_344,
  /** So many tables of a level become one of the next. */
  keyTablesMerged: 8,
  /** Entries in a page of a table: 511 fill 4 KiB. */
  keyPageEntries: 511,
  /** Bits of the hash of a key. With few of them, keys collide. */
  keyHashBits: 32,
  /** Records that a read by key looks up in the index at a time. */
  keyCandidates: 256,
} as const

/** The time for the disk reads of one call. A client gives up a silent node, and would repeat a long call indefinitely. */
export const READ_MS_MAX = 500

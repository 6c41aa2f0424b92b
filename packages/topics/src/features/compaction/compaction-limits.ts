/** Sizes and intervals of compaction. Only simulations and tests change them. */
export const COMPACTION_LIMITS = {
  /** A fold ends a sparse frame of plain records at this uncompressed size. A key lookup reads one frame. */
  frameBytes: 32_768,
  /** A kept file ends at this size. A fold holds one file in memory. */
  fileBytes: 16_777_216,
  /**
   * Maximum number of offsets that one sparse frame covers. Kafka batches and the key index store offset deltas in 32
   * bits.
   */
  frameOffsets: 1_073_741_824,
  /** The memory for the keys of one pass of a fold. */
  keyMapBytes: 67_108_864,
  /** A fold rewrites at least this many bytes of old kept files before it deletes them. */
  runBytesMin: 25_165_824,
  /**
   * A fold that only moves or purges records, without deduplicating keys, switches to its new files after this many
   * bytes, so that the old data can be deleted.
   */
  passBytes: 1_073_741_824,
  /** Bytes that a fold reads, or writes and syncs, in one step. An append may have to wait for one step. */
  stepBytes: 262_144,
  /** Bytes of frames per read. Readers decode the frames, so a larger read would be wasted. */
  readBytes: 262_144,
  /** Bytes per message of a file transfer or a backup. */
  chunkBytes: 1_048_576,
  /**
   * A replica retains its kept files for this long after a peer or a backup has read them. Exceeds the timeout for
   * copying one chunk.
   */
  leaseMs: 12_000,
  /** The total time for which peers and backups that read the old kept files may delay the installation of new ones. */
  leaseMsMax: 1_800_000,
  /** Maximum backoff after a failure. */
  retryMsMax: 60_000,
} as const

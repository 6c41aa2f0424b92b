/** When snapshots are taken, how much of the log is kept behind them, and how fast they are sent. */

export interface SnapshotOptions {
  /** A snapshot is taken after this many applied entries. Default 100,000. */
  readonly snapshotEntries?: number
  /** A snapshot is taken after this many bytes of applied frames. Default 64 MiB. */
  readonly snapshotBytes?: number
  /** Entries before a snapshot that stay in the log, for followers that are a little behind. Default 10,000. */
  readonly trailingEntriesMax?: number
  /** Chunk size of snapshot transfers, in bytes. Default 256 KiB, at most 8 MiB. */
  readonly snapshotChunkBytes?: number
  /** Rate limit for snapshots sent to all peers together. Default 64 MiB per second. */
  readonly snapshotBytesPerSecondMax?: number
  /** Maximum concurrent outgoing snapshot transfers, at most one per peer. Others wait. Default 4. */
  readonly snapshotSendsMax?: number
  /**
   * How long after a snapshot transfer the log keeps the entries that the receiver still needs. Renewed whenever the
   * receiver gets closer to the desired trim index. Default 60 s.
   */
  readonly snapshotPinMs?: number
}

const DEFAULTS: Required<SnapshotOptions> = {
  snapshotEntries: 100_000,
  snapshotBytes: 64 * 1024 * 1024,
  trailingEntriesMax: 10_000,
  snapshotChunkBytes: 256 * 1024,
  snapshotBytesPerSecondMax: 64 * 1024 * 1024,
  snapshotSendsMax: 4,
  snapshotPinMs: 60_000,
}

const CHUNK_BYTES_MAX = 8 * 1024 * 1024
const MAY_BE_ZERO: ReadonlySet<string> = new Set(['trailingEntriesMax', 'snapshotPinMs'])

/**
 * Fills in the snapshot defaults.
 * @throws RangeError for a value out of range
 */
export function resolveSnapshotOptions(options: SnapshotOptions = {}): Required<SnapshotOptions> {
  const resolved = { ...DEFAULTS, ...options }
  for (const [name, value] of Object.entries(resolved)) {
    const least = MAY_BE_ZERO.has(name) ? 0 : 1
    if (!(value >= least)) throw new RangeError(`${name} is ${value}, it must be at least ${least}`)
  }
  const { snapshotChunkBytes } = resolved
  if (snapshotChunkBytes > CHUNK_BYTES_MAX) {
    throw new RangeError(`snapshotChunkBytes is ${snapshotChunkBytes}, it must be at most ${CHUNK_BYTES_MAX}`)
  }
  return resolved
}

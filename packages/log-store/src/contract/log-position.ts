/** Positions in the log of a Raft group. */

/** The position of a log after its entry `index`: everything needed to check the next frame. */
export interface LogPosition {
  readonly index: number
  readonly term: number
  readonly chain: number
  /** Timestamp of the frame at `index`, milliseconds. */
  readonly timestamp: number
  /** The offset that the next record will get. */
  readonly nextOffset: number
}

/**
 * A range of entries that cannot be read: those after `before`, up to and including `last`. The positions at both ends
 * are known, except that the timestamp of `last` may be that of the next entry. If their terms differ, the terms of the
 * entries between them are unknown.
 */
export interface Hole {
  readonly before: LogPosition
  readonly last: LogPosition
}

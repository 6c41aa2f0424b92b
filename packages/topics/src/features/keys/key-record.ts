/** The results of reads by key. */
import type { RecordData } from '@millrace/record'

/** A record that was found by its key. Its bytes may be views of a whole batch. */
export interface KeyRecord {
  readonly offset: number
  /** Leader's time of the append, milliseconds since 1970. */
  readonly timestamp: number
  readonly data: RecordData
  /** The encoded stream state, if the record belongs to a stream; see `decodeStreamState`. */
  readonly streamState?: Uint8Array | undefined
}

export interface LatestOptions {
  /** Whether to include the control records of streams. Default true. */
  readonly withControl?: boolean
}

export interface KeyReadResult {
  /** The records in log order. May be empty even though `nextOffset` has advanced. */
  readonly records: readonly KeyRecord[]
  /** The reader now has all records of the key below this offset. */
  readonly nextOffset: number
  readonly highWatermark: number
  /** The read ran out of time and ended early. The caller should respond with the partial result. */
  readonly isSlow?: true
}

/** The records that a replica stores outside of its log. They precede the log, and their offsets may have gaps. */

import type { SegmentExtent } from '@millrace/log-store'
import type { Frame } from '@millrace/record'

export interface KeptRecords {
  /** The first readable offset. Undefined while no record has left the log. */
  readonly startOffset: number | undefined
  /** Reads below this offset must not use the log. */
  readonly endOffset: number
  /** The records that superseded the compacted ones lie below this offset. */
  readonly successorsBelow: number
  /** The log may be trimmed up to this offset. */
  readonly trimOffset: number
  /** A running fold reads the log from this offset on, so even retention must not trim further. */
  readonly trimOffsetMax: number
  readonly bytes: number
  /** The units in which retention removes the records, oldest first. */
  extents(): readonly SegmentExtent[]
  /**
   * Reads at least one frame; the first covers `offset`.
   * @throws MillraceError REPLICA_BEHIND, RANGE_DAMAGED
   */
  read(offset: number, bytesMax: number): Promise<readonly Frame[]>
  /** Offset of the first record appended at or after `timeMs`, or `endOffset`. Throws like {@link read}. */
  offsetAtTime(timeMs: number): Promise<number>
}

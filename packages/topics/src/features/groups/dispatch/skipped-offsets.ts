/**
 * Offsets of control records and compaction gaps, which are never handed out. Collected until an entry settles them.
 */
import type { OffsetSpan } from '@millrace/proto'
import { WORK_SIZES } from '../../../base/work-sizes.ts'

export class SkippedOffsets {
  /**
   * Ascending offsets that a consumer group skips one by one: control records and, at older feature levels, records
   * that compaction has removed.
   */
  readonly cancels: number[] = []
  /** Offsets that compaction has removed, rising. */
  readonly gaps: OffsetSpan[] = []

  get isEmpty(): boolean {
    return this.cancels.length + this.gaps.length === 0
  }

  /** Whether enough offsets were skipped to fill one proposal. A compaction gap counts as one, whatever its length. */
  get isFull(): boolean {
    return this.cancels.length + this.gaps.length >= WORK_SIZES.plannedRecords
  }

  /** Appends the skipped offsets of `later`, which must all be higher. */
  append(later: SkippedOffsets): void {
    for (const offset of later.cancels) this.cancels.push(offset)
    for (const gap of later.gaps) this.gaps.push(gap)
  }
}

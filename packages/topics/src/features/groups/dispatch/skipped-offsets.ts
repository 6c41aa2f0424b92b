/** Scanned offsets that are never handed out, collected until a change settles them. */
import type { OffsetSpan } from '@millrace/proto'
import { WORK_SIZES } from '../../../base/work-sizes.ts'

export class SkippedOffsets {
  /**
   * Ascending offsets of stream control records. Also lists each offset that compaction has removed, if the feature
   * level does not allow ranges.
   */
  readonly cancels: number[] = []
  /** Offsets that compaction has removed, rising. */
  readonly gaps: OffsetSpan[] = []

  get isEmpty(): boolean {
    return this.cancels.length + this.gaps.length === 0
  }

  /** Whether there are enough items to fill one change. A gap counts as one item, whatever its length. */
  get isFull(): boolean {
    return this.cancels.length + this.gaps.length >= WORK_SIZES.plannedRecords
  }

  /** Appends the items of `later`, which must have higher offsets. */
  append(later: SkippedOffsets): void {
    for (const offset of later.cancels) this.cancels.push(offset)
    for (const gap of later.gaps) this.gaps.push(gap)
  }
}

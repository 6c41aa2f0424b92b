/** Scanned offsets that are never handed out, collected until a change settles them. */
import type { OffsetSpan } from '@millrace/proto'
import { WORK_SIZES } from '../../../base/work-sizes.ts'

export class SkippedOffsets {
  /** Control records of streams, rising. Below the feature level of `gaps`, the list also has each offset of a gap. */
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

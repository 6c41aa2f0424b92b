/** The offsets that a scan has found and that no member gets. They wait here for the change that ends them. */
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

  /** Whether one change can take no more. A gap counts as one item, whatever its length. */
  get isFull(): boolean {
    return this.cancels.length + this.gaps.length >= WORK_SIZES.plannedRecords
  }

  /** Appends the items of `later`, which must have higher offsets. */
  append(later: SkippedOffsets): void {
    for (const offset of later.cancels) this.cancels.push(offset)
    for (const gap of later.gaps) this.gaps.push(gap)
  }
}

/**
 * Bounds how long a read waits for the repair of a damaged range. Each attempt makes the node ask the other replicas, but the
 * range may be damaged on all of them.
 */
import type { MillraceError } from '@millrace/record'
import type { ReaderContext } from './reader-context.ts'

export class RepairWait {
  /** The latest damaged range of each partition, and when the read first hit it. */
  readonly #ranges = new Map<number, { readonly firstOffset: unknown; readonly sinceMs: number }>()

  /**
   * Records a read failure.
   * @returns whether the same range has now been damaged for `connectTimeoutMs`
   */
  isOver({ code, details }: MillraceError, { now, connectTimeoutMs }: ReaderContext, partition: number = 0): boolean {
    if (code !== 'RANGE_DAMAGED') return false
    const { firstOffset } = details
    const known = this.#ranges.get(partition)
    if (known !== undefined && known.firstOffset === firstOffset) return now() - known.sinceMs >= connectTimeoutMs
    this.#ranges.set(partition, { firstOffset, sinceMs: now() })
    return false
  }
}

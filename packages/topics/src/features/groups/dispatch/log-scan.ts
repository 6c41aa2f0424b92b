/**
 * A consumer group's pass through the log, on the leader. It queues each record that is free.
 *
 * Control records of streams are never handed out and take no lock. They are collected, and the next change settles
 * them. Compaction gaps are collected in the same way, as ranges.
 */
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { CONSUMER_LIMITS, NO_LOCK } from '../state/consumer-limits.ts'
import type { Holdings } from './holdings.ts'
import type { RecordQueues } from './record-queues.ts'
import type { RunShortcut } from './run-shortcut.ts'
import { SkippedOffsets } from './skipped-offsets.ts'

interface ScanParts {
  readonly state: Pick<ConsumerGroupState, 'cursor' | 'isFree'>
  readonly held: Pick<Holdings, 'has' | 'offsets' | 'lockOf'>
  /** The locks of the jobs in transit, by offset. */
  readonly inTransit: ReadonlyMap<number, number>
  readonly queues: Pick<RecordQueues, 'offer'>
  readonly shortcut: Pick<RunShortcut, 'queue'>
}

export class LogScan {
  readonly #parts: ScanParts
  /**
   * Records that were already handed out or in transit when the scan began, and that it has not reached yet. In
   * descending offset order.
   */
  readonly #inherited: (readonly [offset: number, lock: number])[]
  /** Control records and compaction gaps that are not settled yet. */
  #skipped = new SkippedOffsets()
  #position: number

  constructor(parts: ScanParts) {
    const { state, held, inTransit } = parts
    this.#parts = parts
    this.#position = state.cursor
    const handedOut = Array.from(held.offsets(), offset => [offset, held.lockOf(offset)!] as const)
    this.#inherited = [...handedOut, ...inTransit].sort(([a], [b]) => b - a)
  }

  /** The first offset whose key has not been scanned yet. */
  get position(): number {
    return Math.max(this.#position, this.#parts.state.cursor)
  }

  /**
   * Whether the scan must wait for a commit: it has skipped as many control records and gaps as one entry can settle, or
   * is too far ahead of the cursor.
   */
  get isBlocked(): boolean {
    return this.#skipped.isFull || !this.#isInReach(this.position)
  }

  /** Whether control records or compaction gaps still need to be settled. */
  get hasSkipped(): boolean {
    return !this.#skipped.isEmpty
  }

  /**
   * Queues the next records of the log, from {@link position} on. Stops at the maximum distance from the consumer group's
   * cursor; the rest must be passed again later.
   *
   * @param locks the key lock of each record
   * @param control offsets of the control records among them
   * @param keys the records' key hashes, for per-key limits
   */
  add(locks: ArrayLike<number>, control?: ReadonlySet<number>, keys?: ArrayLike<number>): void {
    const { state, held, inTransit, queues, shortcut } = this.#parts
    const from = this.position
    this.#position = from
    this.#dropInheritedBelow(from)
    if (control === undefined && this.#isInReach(from + locks.length - 1) && shortcut.queue(from, locks)) {
      this.#position += locks.length
      return
    }
    for (let i = 0; i < locks.length && this.#isInReach(this.#position); i++) {
      const lock = locks[i]!
      const offset = this.#position++
      if (!state.isFree(offset) || held.has(offset)) continue
      // A record that a seek replays is not handed out until the results of its previous run have reached their
      // targets.
      if (lock === NO_LOCK && inTransit.has(offset)) continue
      if (control?.has(offset)) this.#skipped.cancels.push(offset)
      else queues.offer(offset, lock, keys?.[i])
    }
  }

  /**
   * Skips offsets that compaction has removed, at most up to `end`, and collects them to be settled as cancelled. The
   * scan must not be blocked.
   *
   * An offset that was handed out before the scan began is treated as a normal record instead. It may be queued for
   * redelivery, and handing out a settled offset would stop the consumer group. It is settled later, when reading it for
   * a member fails.
   *
   * @param asRange whether the feature level allows settling the offsets as a range
   */
  addGap(end: number, asRange: boolean): void {
    const { state } = this.#parts
    const from = this.position
    this.#dropInheritedBelow(from)
    const [inherited = end, lock = NO_LOCK] = this.#inherited.at(-1) ?? []
    if (inherited === from) {
      this.add([lock])
      return
    }
    const { cursor } = state
    // A compaction gap that starts at the consumer group's cursor needs no per-offset state, so it may have any length.
    const reach = asRange && from === cursor ? end : cursor + CONSUMER_LIMITS.offsetsAheadMax
    const to = Math.min(end, inherited, reach, asRange ? end : from + WORK_SIZES.scannedRecords)
    this.#position = to
    if (asRange) this.#skipped.gaps.push([from, to])
    else for (let offset = from; offset < to; offset++) if (state.isFree(offset)) this.#skipped.cancels.push(offset)
  }

  /** The control records and compaction gaps that were found since the last call. */
  takeSkipped(): SkippedOffsets {
    const skipped = this.#skipped
    this.#skipped = new SkippedOffsets()
    return skipped
  }

  /** Undoes {@link takeSkipped} after Raft refused the change that would have settled them. */
  returnSkipped(skipped: SkippedOffsets): void {
    skipped.append(this.#skipped)
    this.#skipped = skipped
  }

  /** Whether the offset lies within the window above the cursor in which replicas track settled records. */
  #isInReach(offset: number): boolean {
    return offset - this.#parts.state.cursor < CONSUMER_LIMITS.offsetsAheadMax
  }

  #dropInheritedBelow(offset: number): void {
    while (this.#inherited.length > 0 && this.#inherited.at(-1)![0] < offset) this.#inherited.pop()
  }
}

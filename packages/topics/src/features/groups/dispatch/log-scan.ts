/**
 * A consumer group's pass through the log, on the leader. It queues each record that is free. Below the window it reads
 * the table of deferred records instead of the log.
 *
 * Control records of streams are never handed out and take no lock. They are collected, and the next change settles
 * them. Compaction gaps are collected in the same way, as ranges.
 */
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { Holdings } from './holdings.ts'
import type { RecordQueues } from './record-queues.ts'
import type { RunShortcut } from './run-shortcut.ts'
import { ScannedKeys } from './scanned-keys.ts'
import { SkippedOffsets } from './skipped-offsets.ts'

interface ScanParts {
  readonly state: Pick<ConsumerGroupState, 'cursor' | 'past' | 'isFree'>
  readonly held: Pick<Holdings, 'has' | 'offsets' | 'lockOf'>
  /** The locks of the jobs in transit, by offset. */
  readonly inTransit: ReadonlyMap<number, number>
  readonly queues: Pick<RecordQueues, 'offer'>
  readonly shortcut: Pick<RunShortcut, 'queue'>
}

export class LogScan {
  readonly keys: ScannedKeys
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
    this.keys = new ScannedKeys(state)
    this.#position = state.cursor
    const handedOut = Array.from(held.offsets(), offset => [offset, held.lockOf(offset)!] as const)
    this.#inherited = [...handedOut, ...inTransit].sort(([a], [b]) => b - a)
  }

  /** The first offset whose key has not been scanned yet. */
  get position(): number {
    const { past } = this.#parts.state
    return this.#position < past.windowStart ? past.firstAbsent(this.#position) : this.#position
  }

  /** Whether the next records are deferred ones, for {@link addDeferred}. */
  get isInTable(): boolean {
    return this.position < this.#parts.state.past.windowStart
  }

  /**
   * Whether the scan must wait for a commit: it has skipped as many control records and gaps as one entry can settle, or
   * has reached the window's end.
   */
  get isBlocked(): boolean {
    return this.#skipped.isFull || !this.#isInReach(this.position)
  }

  /** Whether control records or compaction gaps still need to be settled. */
  get hasSkipped(): boolean {
    return !this.#skipped.isEmpty
  }

  /**
   * Queues the next records of the log, from {@link position} on. Stops at the window's end; the rest must be
   * passed again later.
   *
   * @param locks the key lock of each record
   * @param control offsets of the control records among them
   * @param keys the records' key hashes, for per-key limits
   */
  add(locks: ArrayLike<number>, control?: ReadonlySet<number>, keys?: ArrayLike<number>): void {
    const { queues, shortcut } = this.#parts
    const from = this.position
    this.#position = from
    this.#dropInheritedBelow(from)
    this.keys.add(from, keys ?? locks)
    if (control === undefined && this.#isInReach(from + locks.length - 1) && shortcut.queue(from, locks)) {
      this.#position += locks.length
      return
    }
    for (let i = 0; i < locks.length && this.#isInReach(this.#position); i++) {
      const lock = locks[i]!
      const offset = this.#position++
      if (!this.#isToQueue(offset, lock)) continue
      if (control?.has(offset)) this.#skipped.cancels.push(offset)
      else queues.offer(offset, lock, keys?.[i])
    }
  }

  /**
   * Queues the next deferred records, while {@link isInTable}.
   * @returns how many it has passed
   */
  addDeferred(isOrdered: boolean): number {
    const { state, queues } = this.#parts
    const { offsets, keys } = state.past.deferred.from(this.position, WORK_SIZES.scannedRecords)
    for (let i = 0; i < offsets.length; i++) {
      const lock = isOrdered ? keys[i]! : NO_LOCK
      if (this.#isToQueue(offsets[i]!, lock)) queues.offer(offsets[i]!, lock, keys[i])
    }
    this.#position = offsets.at(-1)! + 1
    return offsets.length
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
    // A compaction gap that starts with the window needs no per-offset state, so it may have any length.
    const reach = asRange && from === state.past.windowStart ? end : state.past.reach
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

  #isToQueue(offset: number, lock: number): boolean {
    const { state, held, inTransit } = this.#parts
    if (!state.isFree(offset) || held.has(offset)) return false
    // A record that a seek replays is not handed out until the results of its previous run have reached their targets.
    return lock !== NO_LOCK || !inTransit.has(offset)
  }

  #isInReach(offset: number): boolean {
    return offset < this.#parts.state.past.reach
  }

  #dropInheritedBelow(offset: number): void {
    while (this.#inherited.length > 0 && this.#inherited.at(-1)![0] < offset) this.#inherited.pop()
  }
}

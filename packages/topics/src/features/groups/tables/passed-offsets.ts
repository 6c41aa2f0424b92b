/**
 * The offsets that a consumer group has passed: its settled and its listed records. Part of the replicated state.
 *
 * A window tracks the newest {@link CONSUMER_LIMITS.offsetsAheadMax} offsets, a bit for each. Every offset below the window
 * is passed, except the deferred records. Deferring a record therefore moves the window, and leaves this set as it is.
 */
import type { OffsetSpan } from '@millrace/proto'
import { CONSUMER_LIMITS } from './consumer-limits.ts'
import { DeferredRecords, type KeyedOffsets } from './deferred-records.ts'
import { OffsetWindow } from './offset-window.ts'

export class PassedOffsets {
  readonly deferred: DeferredRecords
  #window: OffsetWindow

  /** @param above the passed offsets in the window */
  constructor(windowStart: number, above: readonly number[] = [], deferred?: readonly KeyedOffsets[]) {
    this.deferred = new DeferredRecords(deferred)
    this.#window = new OffsetWindow(windowStart)
    for (const offset of above) this.#window.add(offset)
  }

  /** The first offset that is not passed. */
  get start(): number {
    return this.deferred.first ?? this.#window.start
  }

  /** The first offset that is neither passed nor deferred. */
  get windowStart(): number {
    return this.#window.start
  }

  /** The window's end. Only a range that begins at {@link windowStart} may be added beyond it. */
  get reach(): number {
    return this.#window.start + CONSUMER_LIMITS.offsetsAheadMax
  }

  /** No offset from this one on is passed. */
  get end(): number {
    return this.#window.end
  }

  has(offset: number): boolean {
    return this.#isBelow(offset) ? !this.deferred.has(offset) : this.#window.has(offset)
  }

  add(offset: number): void {
    if (this.#isBelow(offset)) this.deferred.delete(offset, offset + 1)
    else this.#window.add(offset)
  }

  /** Adds the offsets [from, to). */
  addRange(from: number, to: number): void {
    if (this.#isBelow(from)) this.deferred.delete(from, to)
    this.#window.addRange(from, to)
  }

  /** The first passed offset in [from, to), or `to`. */
  firstPresent(from: number, to: number): number {
    const first = this.#isBelow(from) ? this.deferred.firstMissing(from) : from
    return first >= to ? to : this.#window.firstPresent(first, to)
  }

  /** The first offset at or after `from` that is not passed. */
  firstAbsent(from: number): number {
    return (this.#isBelow(from) ? this.deferred.firstFrom(from) : undefined) ?? this.#window.firstAbsent(from)
  }

  countAbsentBelow(end: number): number {
    let count = this.deferred.countBelow(end)
    for (const [from, to] of this.absentInWindow(end)) count += to - from
    return count
  }

  /** The runs of offsets from {@link windowStart} to `end` that are not passed, ascending. */
  *absentInWindow(end: number): Generator<OffsetSpan> {
    const window = this.#window
    for (let from = window.start; from < end; ) {
      const to = window.firstPresent(from, end)
      yield [from, to]
      from = window.firstAbsent(to)
    }
  }

  /** The passed offsets in the window, ascending. */
  inWindow(): readonly number[] {
    return [...this.#window.above()]
  }

  /** Moves the window past the record, if the window begins with it. */
  defer(offset: number, key: number): void {
    if (offset !== this.#window.start) return
    this.deferred.push(offset, key)
    this.#window.add(offset)
  }

  /** Leaves exactly the offsets below `start` passed. */
  restartAt(start: number): void {
    this.deferred.delete(0, this.#window.start)
    this.#window = new OffsetWindow(start)
  }

  /** Removes the offsets from `first` on, and leaves the lower ones as they are. */
  deleteFrom(first: number): void {
    const { start } = this.#window
    const kept = this.inWindow().filter(offset => offset < first)
    if (first < start) this.deferred.delete(first, start)
    this.#window = new OffsetWindow(Math.min(first, start))
    for (const offset of kept) this.#window.add(offset)
  }

  /** Whether the table decides about the offset. */
  #isBelow(offset: number): boolean {
    return offset < this.#window.start && this.deferred.size > 0
  }
}

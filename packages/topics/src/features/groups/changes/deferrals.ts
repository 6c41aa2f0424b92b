/**
 * Decides when a consumer group defers the records at the start of its window, so that they do not stop later ones. It never
 * asks why they wait: a backoff, a rate, a pause and a long handler are one case.
 *
 * A window that moves fast enough is left alone. Otherwise each backlog of a few keys would pass through the table.
 */
import type { OffsetSpan } from '@millrace/proto'
import { invariants } from '@millrace/record'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { Dispatcher } from '../dispatch/dispatcher.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import type { KeyedOffsets } from '../tables/deferred-records.ts'

/** One change in this time defers records. That also paces the scan of the log. */
const INTERVAL_MS = 1_000 / 16
/** At the bound of memory, a group that works through its backlog still moves its window this often. */
const MOVING_MS = 10_000

interface DeferralParts {
  readonly state: Pick<ConsumerGroupState, 'past'>
  /** A seek replaces the dispatcher. */
  readonly dispatcher: () => Pick<Dispatcher, 'scan'>
}

export class Deferrals {
  readonly #parts: DeferralParts
  /** How far the scan must be ahead of a record. */
  readonly #distance = invariants?.sometimes('records are deferred early') ? 2 : CONSUMER_LIMITS.offsetsAheadMax / 2
  #isAllowed = false
  #hasHadMember = false
  /** When the window was last examined, and where it then had to start without any settlement. */
  #last: { readonly atMs: number; readonly windowStart: number } | undefined
  /** Where the window starts, and since when. */
  #seen = { windowStart: -1, sinceMs: 0 }

  constructor(parts: DeferralParts) {
    this.#parts = parts
  }

  /** When {@link isDue} has to be asked again; Infinity while the scan is not far ahead. */
  get nextMs(): number {
    if (!this.#isAllowed || this.#end <= this.#parts.state.past.windowStart) return Number.POSITIVE_INFINITY
    return this.#last === undefined ? 0 : this.#last.atMs + INTERVAL_MS
  }

  /**
   * Nothing is deferred before the first member, because any change may move the position that Kafka's consumers have
   * committed. Deferring then continues between the calls of polling members.
   */
  joined(): void {
    this.#hasHadMember = true
  }

  isWindowMoving(nowMs: number): boolean {
    return nowMs - this.#seen.sinceMs < MOVING_MS
  }

  /** @param isAllowed whether the level, the node's memory and the group's settings allow deferring */
  isDue(nowMs: number, isAllowed: boolean): boolean {
    const { windowStart } = this.#parts.state.past
    if (windowStart !== this.#seen.windowStart) this.#seen = { windowStart, sinceMs: nowMs }
    this.#isAllowed = isAllowed && this.#hasHadMember
    if (nowMs < this.nextMs) return false
    if (this.#last === undefined) return true
    const intervals = (nowMs - this.#last.atMs) / INTERVAL_MS
    if (windowStart - this.#last.windowStart < intervals * WORK_SIZES.deferredRecords) return true
    this.#last = { atMs: nowMs, windowStart }
    return false
  }

  /**
   * The records to defer. The change must also settle the control records and gaps that the scan has skipped, which apply
   * then does not defer. Nothing needs to be undone if the change is refused.
   *
   * @param gaps that the change settles, ascending
   */
  take(nowMs: number, gaps: readonly OffsetSpan[]): KeyedOffsets {
    const { past } = this.#parts.state
    const { keys } = this.#parts.dispatcher().scan
    const offsets: number[] = []
    let offset = past.windowStart
    for (let gap = 0, end = this.#end; offset < end && offsets.length < WORK_SIZES.deferredRecords; ) {
      const [from, to] = gaps[gap] ?? [end, end]
      if (offset < from) offsets.push(offset)
      else gap++
      offset = past.firstAbsent(offset < from ? offset + 1 : Math.max(offset, to))
    }
    this.#last = { atMs: nowMs, windowStart: offset }
    return { offsets, keys: offsets.map(each => keys.keyOf(each)) }
  }

  /** Records below this offset are half a window behind the scan. */
  get #end(): number {
    return this.#parts.dispatcher().scan.position - this.#distance
  }
}

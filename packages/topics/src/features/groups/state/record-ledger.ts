/**
 * Where each record of a partition stands for one consumer group. Part of the replicated state.
 *
 * Invariant: each record is settled, listed (parked or awaiting a retry), held by one member, or free (available for a
 * hand-out). `past` has the settled and the listed records, and a listed one stays there when it is handed out again. A
 * deferred record is still free, or still held.
 */
import type { OutcomeName } from '@millrace/proto'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import type { KeyedOffsets } from '../tables/deferred-records.ts'
import { PassedOffsets } from '../tables/passed-offsets.ts'
import { OUTCOMES_LEVEL, type OutcomesSnapshot, RecordOutcomes } from '../tables/record-outcomes.ts'
import type { ChangeEffect, EndedRecords } from './change-effect.ts'
import { copyOf, type HandOut, HandOutTable } from './hand-out-table.ts'
import { type ListedRecord, ListedRecords } from './listed-records.ts'

/** The deferred records are not part of it, because a checkpoint writes only their changed rows. */
export interface LedgerSnapshot {
  readonly removed: number
  readonly cursor: number
  /** Defaults to the cursor. */
  readonly windowStart?: number | undefined
  readonly pastAbove: readonly number[]
  readonly handOuts: readonly HandOut[]
  readonly listed: readonly (readonly [number, ListedRecord])[]
  readonly outcomes?: OutcomesSnapshot | undefined
}

export class RecordLedger {
  readonly handOuts: HandOutTable = new HandOutTable()
  readonly listed: ListedRecords = new ListedRecords()
  readonly past: PassedOffsets
  readonly #held = this.handOuts.held
  #removed: number
  #outcomes: RecordOutcomes | undefined

  constructor(snapshot: LedgerSnapshot, deferred?: readonly KeyedOffsets[]) {
    this.#removed = snapshot.removed
    this.past = new PassedOffsets(snapshot.windowStart ?? snapshot.cursor, snapshot.pastAbove, deferred)
    for (const handOut of snapshot.handOuts) this.handOuts.add(copyOf(handOut))
    for (const [offset, record] of snapshot.listed) this.listed.set(offset, record)
    this.#outcomes = snapshot.outcomes && new RecordOutcomes(snapshot.outcomes)
  }

  /** Number of records that retention removed before they were settled. */
  get removed(): number {
    return this.#removed
  }

  /** How settled records have ended. Undefined until the group first changes at a feature level that stores that. */
  get outcomes(): RecordOutcomes | undefined {
    return this.#outcomes
  }

  get firstUnsettled(): number {
    let first = this.past.start
    for (const offset of this.#held.keys()) if (offset < first) first = offset
    for (const offset of this.listed.all.keys()) if (offset < first) first = offset
    return first
  }

  get firstOpen(): number {
    let first = this.past.start
    for (const offset of this.#held.keys()) if (offset < first) first = offset
    for (const [offset, { dueMs }] of this.listed.all) if (dueMs !== undefined && offset < first) first = offset
    return first
  }

  unsettledBelow(offset: number): number {
    let count = this.past.countAbsentBelow(offset)
    for (const at of this.#held.keys()) if (at < offset && this.past.has(at)) count++
    for (const at of this.listed.all.keys()) if (at < offset) count++
    return count
  }

  isFree(offset: number): boolean {
    return !this.past.has(offset) && !this.#held.has(offset)
  }

  areFree(from: number, to: number): boolean {
    return this.past.firstPresent(from, to) === to && this.#held.countIn(from, to) === 0
  }

  isSettled(offset: number): boolean {
    return this.past.has(offset) && !this.#held.has(offset) && !this.listed.all.has(offset)
  }

  /**
   * Lists all hand-outs with the outcome `superseded`, for a seek or a deletion. Newest first, so that a member
   * notified about an earlier record does not start a later one of its key.
   */
  allSuperseded(): readonly EndedRecords[] {
    return [...this.handOuts.all.values()].reverse().map(({ fence, member, records }) => {
      return { fence, member, offsets: records.offsets(), outcome: 'superseded' }
    })
  }

  snapshot(): LedgerSnapshot {
    return {
      removed: this.#removed,
      cursor: this.past.start,
      ...(this.past.deferred.size > 0 && { windowStart: this.past.windowStart }),
      pastAbove: this.past.inWindow(),
      handOuts: Array.from(this.handOuts.all.values(), copyOf),
      listed: [...this.listed.all],
      ...(this.#outcomes !== undefined && { outcomes: this.#outcomes.snapshot() }),
    }
  }

  /** Starts to store outcomes, if the feature level of an entry allows it. */
  beginOutcomes(level: number): void {
    if (this.#outcomes !== undefined || level < OUTCOMES_LEVEL) return
    this.#outcomes = new RecordOutcomes({ completeFrom: this.past.end, ranges: [] })
  }

  /** Settles a record that is neither held nor listed any more, and that no handler has completed. */
  settleAs(outcome: 'cancelled' | 'dropped' | 'removed', offset: number): void {
    this.past.add(offset)
    this.#outcomes?.add(outcome, offset)
    if (outcome === 'removed') this.#removed++
  }

  /** Settles the records below `offset` as removed. Members may still finish those that they hold. */
  removeBelow(offset: number): void {
    this.#noteUnheldBelow(offset, 'removed', this.listed.all.keys())
    let untouched = this.past.countAbsentBelow(offset)
    for (const at of this.#held.keys()) if (at < offset && !this.past.has(at)) untouched--
    this.#removed += untouched
    for (const at of this.listed.all.keys()) {
      if (at >= offset) continue
      this.listed.delete(at)
      this.#removed++
    }
    this.past.addRange(0, offset)
  }

  /**
   * Applies a seek that skips: the unsettled records below the cursor are cancelled, and all from there on are free.
   * @param keepsParked whether parked records below the cursor stay parked
   */
  restartAt(cursor: number, keepsParked: boolean): void {
    const isKept = (offset: number, { dueMs }: ListedRecord): boolean =>
      keepsParked && dueMs === undefined && offset < cursor
    const ending = [...this.listed.all].flatMap(([offset, record]) => (isKept(offset, record) ? [] : offset))
    this.#outcomes?.reopenFrom(cursor)
    this.#noteUnheldBelow(cursor, 'cancelled', ending)
    for (const held of risingBelow(this.#held.keys(), cursor)) this.#outcomes?.add('cancelled', held)
    this.handOuts.clear()
    for (const offset of ending) this.listed.delete(offset)
    this.past.restartAt(cursor)
  }

  /** Applies a seek that skips nothing: all records from the offset on are free. No member may hold a record. */
  reopenFrom(offset: number): void {
    this.#outcomes?.reopenFrom(offset)
    for (const listed of this.listed.all.keys()) if (listed >= offset) this.listed.delete(listed)
    this.past.deleteFrom(offset)
  }

  /** Applies a Kafka commit that moves forward: the records below its offset are done, except parked ones. */
  finishBelow(offset: number): ChangeEffect {
    const unsettled = this.unsettledBelow(offset)
    // A Kafka offset commit does not say whether the records were handled or skipped, so their outcomes become unknown.
    if (unsettled > 0) this.#outcomes?.markIncompleteBelow(offset)
    const ended: EndedRecords[] = []
    for (const handOut of [...this.handOuts.all.values()].reverse()) {
      const offsets = handOut.records.offsets().filter(held => held < offset)
      for (const held of offsets) this.handOuts.release(handOut, held)
      const { fence, member } = handOut
      if (offsets.length > 0) ended.push({ fence, member, offsets, outcome: 'superseded' })
    }
    const cancelled: number[] = []
    for (const [waiting, { dueMs }] of this.listed.all)
      if (waiting < offset && dueMs !== undefined) cancelled.push(waiting)
    for (const waiting of cancelled) this.listed.delete(waiting)
    this.past.addRange(0, offset)
    return { ended, started: [], cancelled, passed: unsettled - this.unsettledBelow(offset) }
  }

  /** Records `outcome` for the free records below `end`, and for these listed ones. */
  #noteUnheldBelow(end: number, outcome: OutcomeName, listed: Iterable<number>): void {
    const outcomes = this.#outcomes
    if (outcomes === undefined) return
    for (const offset of risingBelow(listed, end)) outcomes.add(outcome, offset)
    // Further runs would only displace each other, and there may be millions.
    const deferred = this.past.deferred.lastRuns(end, CONSUMER_LIMITS.outcomeRangesMax)
    if (deferred.length > 0 && deferred[0]![0] > this.past.start) outcomes.markIncompleteBelow(deferred[0]![0])
    const held = risingBelow(this.#held.keys(), end).toReversed()
    for (const [first, to] of [...deferred, ...this.past.absentInWindow(end)]) {
      let from = first
      for (; held.length > 0 && held.at(-1)! < to; held.pop()) {
        outcomes.add(outcome, from, held.at(-1)!)
        from = Math.max(from, held.at(-1)! + 1)
      }
      outcomes.add(outcome, from, to)
    }
  }
}

/** The offsets below `end`, sorted because the order of a map may differ between replicas. */
function risingBelow(offsets: Iterable<number>, end: number): readonly number[] {
  return [...offsets].filter(offset => offset < end).sort((a, b) => a - b)
}

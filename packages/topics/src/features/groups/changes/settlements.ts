/**
 * Collects the settlements from members and orders them for the next log entry.
 *
 * Returning a record for redelivery also revokes the member's later records of that key. So final outcomes are ordered
 * first, and later records before earlier ones, regardless of arrival order. Otherwise one failure would undo the
 * settlements of the following records, and they would be handled again.
 */
import { isAscending } from '@millrace/record'
import { type HandOutEnd, revokesLater } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { OpenRecord } from '../state/hand-out-records.ts'
import type { KeyId } from '../tables/paused-keys.ts'

/** The outcome that a member reports for records that it holds. */
export interface Settlement {
  readonly fence: number
  readonly offsets: readonly number[]
  readonly outcome: 'done' | 'failed' | 'parked' | 'returned'
  /** Delay before redelivery. A failure defaults to the consumer group's backoff. */
  readonly delayMs?: number
  readonly error?: string
  /** Whether no handler has started the records. Applies only to the outcome `returned`. */
  readonly unstarted?: boolean
  /**
   * Whether a record that is returned with a delay blocks its whole key meanwhile, even in an unordered consumer group.
   */
  readonly holdsKey?: boolean
  /** With the outcome `returned`: pauses the record's key, which this identifies. */
  readonly pauses?: KeyId | undefined
}

/** The outcome of a single record of a hand-out. */
export type RecordEnd = Omit<HandOutEnd, 'offsets'>

type GroupedEnd = HandOutEnd & { readonly offsets: number[] }

/** The completed records of one hand-out. This is the common case, so they share one object. */
interface Done {
  /** The completed offsets, in arrival order. */
  readonly offsets: number[]
  /** The highest completed offset. */
  last: number
}

export class Settlements {
  readonly #done = new Map<number, Done>()
  /** Settlements other than `done`, by fence and offset. */
  readonly #others = new Map<number, Map<number, Settlement>>()

  get isEmpty(): boolean {
    return this.#done.size + this.#others.size === 0
  }

  has(fence: number, offset: number): boolean {
    return this.#isDone(fence, offset) || this.#others.get(fence)?.has(offset) === true
  }

  /** The last settlement of a record wins. */
  add(offset: number, settlement: Settlement): void {
    const { fence, outcome } = settlement
    const others = this.#others.get(fence)
    const done = this.#done.get(fence)
    if (outcome !== 'done') {
      if (this.#isDone(fence, offset)) done!.offsets.splice(done!.offsets.indexOf(offset), 1)
      if (others === undefined) this.#others.set(fence, new Map([[offset, settlement]]))
      else others.set(offset, settlement)
      return
    }
    others?.delete(offset)
    if (done === undefined) this.#done.set(fence, { offsets: [offset], last: offset })
    else if (!this.#isDone(fence, offset)) {
      done.offsets.push(offset)
      done.last = Math.max(done.last, offset)
    }
  }

  /** Whether all settlements of the hand-out lie below `offset`. Always false if it has one other than `done`. */
  endsBelow(fence: number, offset: number): boolean {
    return !this.#others.has(fence) && (this.#done.get(fence)?.last ?? -1) < offset
  }

  /** @param offsets ascending completed records, for the first of which {@link endsBelow} is true */
  addDone(fence: number, offsets: readonly number[]): void {
    const done = this.#done.get(fence) ?? { offsets: [], last: 0 }
    for (let i = 0; i < offsets.length; i++) done.offsets.push(offsets[i]!)
    done.last = offsets.at(-1)!
    this.#done.set(fence, done)
  }

  addAll(settlements: Settlements): void {
    for (const [fence, { offsets }] of settlements.#done)
      for (const offset of offsets) this.add(offset, { fence, offsets, outcome: 'done' })
    for (const others of settlements.#others.values())
      for (const [offset, settlement] of others) this.add(offset, settlement)
  }

  /**
   * The ends other than `done`, which must follow those of {@link doneEnds}.
   * @param endOf decides the outcome of a record that was not completed
   */
  otherEnds(
    state: Pick<ConsumerGroupState, 'handOuts'>,
    endOf: (settlement: Settlement, record: OpenRecord, offset: number) => RecordEnd,
  ): HandOutEnd[] {
    const others = new Map<string, GroupedEnd>()
    for (const [fence, byOffset] of this.#others) {
      const records = state.handOuts.get(fence)?.records
      for (const [offset, settlement] of byOffset) {
        const record = records?.get(offset)
        if (record === undefined) continue
        const end = endOf(settlement, record, offset)
        const key = `${fence} ${end.outcome} ${end.waitMs} ${end.key} ${end.holdsKey} ${end.pauses?.digest} ${end.error}`
        const same = others.get(key)
        if (same === undefined) others.set(key, { ...end, offsets: [offset] })
        else same.offsets.push(offset)
      }
    }
    const ends = [...others.values()]
    for (const { offsets } of ends) offsets.sort((a, b) => a - b)
    ends.sort((a, b) => rank(a) - rank(b) || b.offsets[0]! - a.offsets[0]!)
    return ends
  }

  doneEnds(state: Pick<ConsumerGroupState, 'handOuts'>): HandOutEnd[] {
    const ends: HandOutEnd[] = []
    for (const [fence, { offsets }] of this.#done) {
      const records = state.handOuts.get(fence)?.records
      const left = records === undefined ? [] : records.among(offsets)
      if (left.length === 0) continue
      // A fully completed hand-out needs no offset list.
      if (left.length === records!.size) ends.push({ fence, outcome: 'done' })
      else
        ends.push({
          fence,
          outcome: 'done',
          offsets: isAscending(left) ? left.slice() : left.toSorted((a, b) => a - b),
        })
    }
    return ends
  }

  #isDone(fence: number, offset: number): boolean {
    const done = this.#done.get(fence)
    return done !== undefined && offset <= done.last && done.offsets.includes(offset)
  }
}

/** Sorts the outcome that revokes no later record before the others. */
function rank(end: HandOutEnd): number {
  return revokesLater(end) ? 1 : 0
}

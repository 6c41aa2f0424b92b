/**
 * What members have said about their records, and which ends of hand-outs an entry makes of it.
 *
 * An end that brings a record back takes the later records of its key from their member. So the order of the ends matters,
 * and not the order in which results arrived: what is over comes first, and a later record before an earlier one. Otherwise
 * the failure of a record would undo the results of those behind it, and they would be handled again.
 */
import type { HandOutEnd } from '../state/consumer-change.ts'
import type { ConsumerGroupState, OpenRecord } from '../state/consumer-group-state.ts'

/** What a member says about records that it was given. */
export interface Settlement {
  readonly fence: number
  readonly offsets: readonly number[]
  readonly outcome: 'done' | 'failed' | 'parked' | 'returned'
  /** When to try again; absent: by the backoff of the group. */
  readonly delayMs?: number
  readonly error?: string
  /** With `returned`: no handler has started the records. */
  readonly unstarted?: boolean
  /** With `returned` and a delay: the key waits also in a group without order. */
  readonly holdsKey?: boolean
}

/** The end of a single record. */
export type RecordEnd = Omit<HandOutEnd, 'offsets'>

type GroupedEnd = HandOutEnd & { readonly offsets: number[] }

/** Records of one hand-out that are done: most of them are, so they have no entry each. */
interface Done {
  /** As they were said. */
  readonly offsets: number[]
  /** The highest of them. */
  last: number
}

export class Settlements {
  readonly #done = new Map<number, Done>()
  /** What was not done, by fence and offset. */
  readonly #others = new Map<number, Map<number, Settlement>>()

  get isEmpty(): boolean {
    return this.#done.size + this.#others.size === 0
  }

  has(fence: number, offset: number): boolean {
    return this.#isDone(fence, offset) || this.#others.get(fence)?.has(offset) === true
  }

  /** What was said last about a record counts. */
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

  addAll(settlements: Settlements): void {
    for (const [fence, { offsets }] of settlements.#done)
      for (const offset of offsets) this.add(offset, { fence, offsets, outcome: 'done' })
    for (const others of settlements.#others.values())
      for (const [offset, settlement] of others) this.add(offset, settlement)
  }

  /** @param endOf what becomes of a record that was not done */
  ends(
    state: ConsumerGroupState,
    endOf: (settlement: Settlement, record: OpenRecord, offset: number) => RecordEnd,
  ): HandOutEnd[] {
    const others = new Map<string, GroupedEnd>()
    for (const [fence, byOffset] of this.#others) {
      const records = state.handOuts.get(fence)?.records
      for (const [offset, settlement] of byOffset) {
        const record = records?.get(offset)
        if (record === undefined) continue
        const end = endOf(settlement, record, offset)
        const key = `${fence} ${end.outcome} ${end.waitMs} ${end.key} ${end.holdsKey} ${end.error}`
        const same = others.get(key)
        if (same === undefined) others.set(key, { ...end, offsets: [offset] })
        else same.offsets.push(offset)
      }
    }
    const ends = [...others.values()]
    for (const { offsets } of ends) offsets.sort((a, b) => a - b)
    ends.sort((a, b) => rank(a) - rank(b) || b.offsets[0]! - a.offsets[0]!)
    return [...this.#doneEnds(state), ...ends]
  }

  #doneEnds(state: ConsumerGroupState): HandOutEnd[] {
    const ends: HandOutEnd[] = []
    for (const [fence, { offsets }] of this.#done) {
      const records = state.handOuts.get(fence)?.records
      const left = records === undefined ? [] : offsets.filter(offset => records.has(offset))
      if (left.length === 0) continue
      // A hand-out that is done as a whole needs no list.
      const isWhole = left.length === records!.size
      ends.push({ fence, outcome: 'done', ...(!isWhole && { offsets: left.sort((a, b) => a - b) }) })
    }
    return ends
  }

  #isDone(fence: number, offset: number): boolean {
    const done = this.#done.get(fence)
    return done !== undefined && offset <= done.last && done.offsets.includes(offset)
  }
}

/** Only the last kind brings records back. */
function rank({ outcome }: HandOutEnd): number {
  return outcome === 'parked' ? 0 : 1
}

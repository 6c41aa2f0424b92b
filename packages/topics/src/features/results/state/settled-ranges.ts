/** Finds the settled records of a consumer group as ranges, so that a seek over millions of jobs does not visit each one. */
import { firstWhere } from '@millrace/record'
import type { ConsumerGroupState } from '../../groups/state/consumer-group-state.ts'

/** For an offset range shorter than this, checking each offset is cheaper than sorting the open records. */
const LONG_RANGE = 256

/** The records that members hold, that wait for another attempt, or that are parked, in no order. */
export function openOffsets({ handOuts, listed }: ConsumerGroupState): number[] {
  return [...Array.from(handOuts.values(), ({ records }) => records.offsets()).flat(), ...listed.keys()]
}

/** A consumer group's settled offset ranges. Valid until the group's state changes. */
export class SettledRanges {
  readonly #state: ConsumerGroupState
  #open: readonly number[] | undefined

  constructor(state: ConsumerGroupState) {
    this.#state = state
  }

  /** Visits the settled records in [from, to), rising. */
  each(from: number, to: number, visit: (first: number, end: number) => void): void {
    if (to - from < LONG_RANGE) {
      this.#eachShort(from, to, visit)
      return
    }
    const { past } = this.#state
    for (let first = past.firstPresent(from, to); first < to; ) {
      const end = Math.min(to, past.firstAbsent(first))
      this.#eachPassed(first, end, visit)
      first = past.firstPresent(end, to)
    }
  }

  #eachShort(from: number, end: number, visit: (first: number, end: number) => void): void {
    for (let offset = from; offset < end; offset++) {
      const first = offset
      while (offset < end && this.#state.isSettled(offset)) offset++
      if (offset > first) visit(first, offset)
    }
  }

  /** Among passed offsets, every record that is not open is settled. */
  #eachPassed(from: number, to: number, visit: (first: number, end: number) => void): void {
    this.#open ??= openOffsets(this.#state).sort((a, b) => a - b)
    const open = this.#open
    for (let first = from, at = firstWhere(0, open.length, i => open[i]! >= from); first < to; at++) {
      const end = Math.min(open[at] ?? to, to)
      if (end > first) visit(first, end)
      first = end + 1
    }
  }
}

/**
 * How the settled records of a group have ended. Most are done, so only the others are kept, as ranges of offsets. When there
 * are too many ranges, the lowest one is forgotten, and the outcomes up to its end become unknown. Part of the replicated state.
 */
import { ConsumerGroupCheckpointSchema, type OutcomeName, storedLevel } from '@millrace/proto'
import { firstWhere } from '@millrace/record'
import { CONSUMER_LIMITS } from './consumer-limits.ts'

export const OUTCOMES_LEVEL: number = storedLevel(ConsumerGroupCheckpointSchema.field.outcomes)

const DONE_LATE_MAX = 1_024

interface OutcomeRange {
  readonly from: number
  /** Exclusive end offset. */
  readonly to: number
  readonly outcome: OutcomeName
}

export interface OutcomesSnapshot {
  /** From this offset on, a settled record without a stored outcome is done. */
  readonly completeFrom: number
  /** Offset ranges of the settled records whose outcome is not `done`, ascending and without overlaps. */
  readonly ranges: readonly OutcomeRange[]
}

export class RecordOutcomes {
  #completeFrom: number
  #ranges: OutcomeRange[]
  /** The latest records that were done below `completeFrom`, oldest first. Not replicated, so apply must not read it. */
  #doneLate: Set<number> | undefined

  constructor({ completeFrom, ranges }: OutcomesSnapshot) {
    this.#completeFrom = completeFrom
    this.#ranges = [...ranges]
  }

  /** Number of offset ranges with a stored outcome. */
  get size(): number {
    return this.#ranges.length
  }

  /** The record must be settled. @returns undefined if its outcome is not known */
  of(offset: number): OutcomeName | undefined {
    const range = this.#ranges[this.#firstEndingAfter(offset)]
    if (range !== undefined && range.from <= offset) return range.outcome
    return offset >= this.#completeFrom ? 'done' : undefined
  }

  /** Whether this replica has recently seen the record done, although {@link of} does not know that. */
  wasDoneLate(offset: number): boolean {
    return this.#doneLate?.has(offset) === true
  }

  /** A slow job may outlast so many drops that its outcome cannot be stored. Callers that wait for it still learn of it. */
  noteDone(ascending: readonly number[]): void {
    for (const offset of ascending) {
      if (offset >= this.#completeFrom) return
      this.#doneLate ??= new Set()
      this.#doneLate.add(offset)
      if (this.#doneLate.size > DONE_LATE_MAX) this.#doneLate.delete(this.#doneLate.values().next().value!)
    }
  }

  /** Stores the outcome of the records in [from, to), which must have been unsettled until now. */
  add(outcome: OutcomeName, from: number, to: number = from + 1): void {
    if (from >= to) return
    const ranges = this.#ranges
    const at = this.#firstEndingAfter(from)
    const [lower, upper] = [ranges[at - 1], ranges[at]]
    const joinsLower = lower?.to === from && lower.outcome === outcome
    const joinsUpper = upper?.from === to && upper.outcome === outcome
    const joined = { from: joinsLower ? lower.from : from, to: joinsUpper ? upper.to : to, outcome }
    ranges.splice(joinsLower ? at - 1 : at, Number(joinsLower) + Number(joinsUpper), joined)
    if (ranges.length > CONSUMER_LIMITS.outcomeRangesMax) this.markIncompleteBelow(ranges.shift()!.to)
  }

  /** Marks the outcomes of the records below `offset` as unknown, except those that are stored explicitly. */
  markIncompleteBelow(offset: number): void {
    this.#completeFrom = Math.max(this.#completeFrom, offset)
  }

  /** All records from the offset on are unsettled again. */
  reopenFrom(offset: number): void {
    this.#completeFrom = Math.min(this.#completeFrom, offset)
    this.#doneLate = undefined
    this.#ranges = this.#ranges
      .filter(({ from }) => from < offset)
      .map(range => ({ ...range, to: Math.min(range.to, offset) }))
  }

  snapshot(): OutcomesSnapshot {
    return { completeFrom: this.#completeFrom, ranges: [...this.#ranges] }
  }

  #firstEndingAfter(offset: number): number {
    return firstWhere(0, this.#ranges.length, at => this.#ranges[at]!.to > offset)
  }
}

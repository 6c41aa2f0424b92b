/**
 * Finds the scheduled records that are due first. They are stored in insertion order, so all are scanned, in slices.
 */
import { RowState } from '../../../checkpoints/numbered-rows.ts'
import type { ScheduleTable } from './schedule-table.ts'

/** A scheduled record's position in due-time order. `dueMs` is 0 while its next occurrence is not set. */
export interface DuePosition {
  readonly dueMs: number
  readonly number: number
}

const ROWS_PER_STEP = 2_048

/** @returns the schedule table's row numbers of the first `count` records after `after`, by due time */
export function* nextDue(waiting: ScheduleTable, after: DuePosition, count: number): Generator<undefined, number[]> {
  let found: DuePosition[] = []
  // Fix the upper bound, or newly scheduled records could keep the scan from ending.
  const { lastNumber } = waiting.rows
  for (let last = 0; last < lastNumber; yield) {
    const numbers = waiting.rows.after(last, ROWS_PER_STEP)
    const latest = found[count - 1]
    for (const number of numbers) {
      const place = { dueMs: waiting.state(number) === RowState.past ? 0 : waiting.dueMs(number), number }
      if (compare(place, after) > 0 && (latest === undefined || compare(place, latest) < 0)) found.push(place)
    }
    found = found.sort(compare).slice(0, count)
    last = numbers.at(-1) ?? lastNumber
  }
  return found.map(({ number }) => number)
}

function compare(a: DuePosition, b: DuePosition): number {
  return a.dueMs - b.dueMs || a.number - b.number
}

/** Finds the waiting records that are due first. Their rows are kept by number, so all of them are looked at, in steps. */
import { RowState } from './numbered-rows.ts'
import type { WaitingRecords } from './waiting-records.ts'

/** The place of a record in the order of time. One whose next time is not known yet has the time 0. */
export interface DuePlace {
  readonly dueMs: number
  readonly number: number
}

const ROWS_PER_STEP = 2_048

/** @returns the numbers of the first `count` records behind `after`, in the order of time */
export function* nextDue(waiting: WaitingRecords, after: DuePlace, count: number): Generator<undefined, number[]> {
  let found: DuePlace[] = []
  // Records that come meanwhile would keep the search from ending.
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

function compare(a: DuePlace, b: DuePlace): number {
  return a.dueMs - b.dueMs || a.number - b.number
}

import { expect, test } from 'vitest'
import { NO_SLOT } from '../../../base/slot-table.ts'
import { Pace } from './pace.ts'

const newRecord = () => ({ paceSlot: NO_SLOT })

/** Handles so many records one after the other, from 1,000 ms on. @returns when that is over */
function handle(pace: Pace, count: number, ms: number, from = 1_000): number {
  let nowMs = from
  for (let i = 0; i < count; i++) {
    const record = newRecord()
    pace.begin(record, nowMs)
    nowMs += ms
    pace.end(record, nowMs)
  }
  return nowMs
}

test('as many records are fetched ahead as the handlers finish', () => {
  const pace = new Pace(4)
  expect([pace.ahead(1_000), pace.burst]).toEqual([0, 0])
  const nowMs = handle(pace, 100, 10)
  expect([pace.ahead(nowMs), pace.burst]).toEqual([40, 0])
})

test('a handler that takes longer than the ones before it counts as slow while it runs', () => {
  const pace = new Pace(2)
  const nowMs = handle(pace, 10_000, 0.1)
  pace.begin(newRecord(), nowMs)
  expect(pace.ahead(nowMs + 50)).toBe(1_002)
  pace.begin(newRecord(), nowMs)
  expect([pace.ahead(nowMs + 50), pace.ahead(nowMs + 5_000)]).toEqual([4, 0])
})

test('what is not begun soon goes back', () => {
  const pace = new Pace(1)
  const nowMs = handle(pace, 20, 10)
  pace.begin(newRecord(), nowMs)
  expect([10, 41].map(ahead => pace.excess(ahead, nowMs))).toEqual([0, 31])
  expect([100, 401].map(ms => pace.excess(1, nowMs + ms))).toEqual([0, 1])
})

test('the leader hears at once of all records that quick handlers begin soon', () => {
  const pace = new Pace(4)
  const nowMs = handle(pace, 100, 1)
  pace.begin(newRecord(), nowMs)
  expect([pace.burst, pace.isQuick(nowMs)]).toEqual([8, true])
  expect(pace.isQuick(nowMs + 500)).toBe(false)
  handle(pace, 100, 3, nowMs)
  expect([pace.burst, pace.isQuick(nowMs)]).toEqual([0, false])
})

test.each([
  { handlers: 1_000, ms: 1, burst: 512 },
  { handlers: 16, ms: 1 / 128, burst: 512 },
  { handlers: 16, ms: 1 / 512, burst: 1_024 },
  { handlers: 1, ms: 1 / 4_096, burst: 2_000 },
])('$handlers handlers that take $ms ms announce $burst records at once', ({ handlers, ms, burst }) => {
  const pace = new Pace(handlers)
  pace.handled(ms, 1_000)
  expect(pace.burst).toBe(burst)
})

test('a record that has ended, or never began, does not end the handler that has its slot now', () => {
  const pace = new Pace(1)
  const nowMs = handle(pace, 200, 1)
  const ended = newRecord()
  pace.begin(ended, nowMs)
  pace.end(ended, nowMs + 1)
  pace.begin(newRecord(), nowMs + 1)
  pace.end(ended, nowMs + 2)
  pace.end(newRecord(), nowMs + 2)
  expect(pace.isQuick(nowMs + 500)).toBe(false)
})

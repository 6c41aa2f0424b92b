import { expect, test } from 'vitest'
import { TIMING_DEFAULTS } from '../base/timing.ts'
import { Lateness } from './lateness.ts'

function node() {
  let nowMs = 0
  const lateness = new Lateness({ monotonicMs: () => nowMs }, TIMING_DEFAULTS)
  /** Fires the timer every 100 ms. */
  const run = (ms: number, missedMs = 0) => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 100) lateness.observe(missedMs)
  }
  return { lateness, run }
}

test('a node that misses a fifth of its time is not late', () => {
  const { lateness, run } = node()
  run(60_000, 20)
  expect([lateness.isLate, lateness.timeoutMs]).toEqual([false, 1_500])
})

test('one stall does not make a node late, but two in a row do', () => {
  let nowMs = 0
  const lateness = new Lateness({ monotonicMs: () => nowMs }, TIMING_DEFAULTS)
  const stall = () => {
    nowMs += 1_300
    lateness.observe(1_260)
    return lateness.isLate
  }
  expect([stall(), stall()]).toEqual([false, true])
})

test('a node that misses more has longer timeouts, for ten seconds at most after it has recovered', () => {
  const { lateness, run } = node()
  run(60_000, 60)
  run(9_000)
  expect(lateness.timeoutMs).toBe(4_500)
  run(1_000)
  expect(lateness.timeoutMs).toBe(1_500)
})

test('only a late node holds elections, until its urgent group has a leader, and for 30 s at most', () => {
  const { lateness, run } = node()
  const holds = (isElecting: boolean) => {
    lateness.observeUrgent(isElecting)
    return lateness.holdsElections
  }
  expect(holds(true)).toBe(false)
  run(1_000, 60)
  expect([holds(true), holds(false), holds(true)]).toEqual([true, false, true])
  run(30_000, 60)
  expect(holds(true)).toBe(false)
})

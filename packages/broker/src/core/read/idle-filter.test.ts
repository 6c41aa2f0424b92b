import { expect, test } from 'vitest'
import { IdleFilter } from './idle-filter.ts'

const IDLE_MS = 1_000
const at = (offset: number) => ({ nextOffset: BigInt(offset) })

/** Three partitions that stand at offset 100. */
function byKey(logStart: number | undefined): IdleFilter {
  const filter = new IdleFilter(IDLE_MS, 0, () => logStart)
  for (const partition of [0, 1, 2]) filter.sent(partition, 100, 0)
  return filter
}

test('one message for each idle time keeps a stream alive', () => {
  const filter = new IdleFilter(IDLE_MS, 0)
  expect([999, 1_000].map(nowMs => filter.isNeeded(0, at(0), nowMs))).toEqual([false, true])
  expect(byKey(0).isNeeded(0, at(100), 800)).toBe(true)
})

test('a position that has moved a little is told once in as many idle times as there are partitions', () => {
  const filter = byKey(0)
  const needs = (offset: number, nowMs: number): boolean => {
    filter.sent(0, 100, nowMs)
    return filter.isNeeded(1, at(offset), nowMs)
  }
  expect([needs(110, 1_000), needs(110, 3_000), needs(100, 3_000)]).toEqual([false, true, false])
})

test.each([95, 105, undefined])('a position is told at once if the log starts at %s', logStart => {
  expect(byKey(logStart).isNeeded(1, at(110), 1)).toBe(true)
})

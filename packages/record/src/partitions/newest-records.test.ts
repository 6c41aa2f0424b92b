import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { newestRecords, type OffsetsAt } from './newest-records.ts'

/** The times of the records in each partition, oldest first. Partition i starts at offset 10 · i. */
type Log = readonly (readonly number[])[]

const rangesOf = (log: Log) =>
  log.map((times, partition) => ({ partition, first: 10 * partition, end: 10 * partition + times.length }))

const offsetsIn =
  (log: Log): OffsetsAt =>
  async timeMs =>
    log.map((times, i) => 10 * i + times.filter(time => time < timeMs).length)

test('finds the newest records of all partitions together', async () => {
  const log = fc.array(
    fc.array(
      fc.integer({ min: 1, max: 40 }).map(n => n * 997),
      { maxLength: 12 },
    ),
    { minLength: 1, maxLength: 5 },
  )
  await fc.assert(
    fc.property(log, fc.integer({ min: 1, max: 30 }), fc.nat(50_000), async (partitions, count, nowMs) => {
      const sorted = partitions.map(times => times.toSorted((a, b) => a - b))
      const offsets = await newestRecords(rangesOf(sorted), count, offsetsIn(sorted), nowMs)
      const chosen = sorted.flatMap((times, i) => times.slice(offsets[i]! - 10 * i))
      const newestFirst = sorted.flat().toSorted((a, b) => b - a)
      expect(chosen.toSorted((a, b) => b - a)).toEqual(newestFirst.slice(0, count))
    }),
  )
})

test('needs no search for a single partition', async () => {
  const never: OffsetsAt = () => Promise.reject(new Error('asked'))
  expect(await newestRecords(rangesOf([[1, 2, 3, 4], []]), 3, never, 5)).toEqual([1, 10])
})

test('finds one hour within years with a few questions', async () => {
  const now = Date.UTC(2026, 11, 1)
  const log = [0, 1, 2].map(partition =>
    Array.from({ length: 3_000 }, (_, i) => now - (3_000 - i) * 3_600_000 + partition),
  )
  let asked = 0
  const offsetsAt: OffsetsAt = timeMs => {
    asked++
    return offsetsIn(log)(timeMs)
  }
  expect(await newestRecords(rangesOf(log), 7, offsetsAt, now)).toEqual([2_998, 3_008, 3_017])
  expect(asked).toBeLessThan(40)
})

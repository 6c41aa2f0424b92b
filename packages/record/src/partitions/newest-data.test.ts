import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { newestData, type OffsetQueries } from './newest-data.ts'

interface Stored {
  readonly timeMs: number
  readonly isControl: boolean
}

/** The records of each partition, oldest first. Partition i starts at offset 10 · i. */
type Log = readonly (readonly Stored[])[]

function rangesOf(log: Log, mayHaveControl = true) {
  return log.map(({ length }, i) => ({ partition: i, first: 10 * i, end: 10 * i + length, mayHaveControl }))
}

function questionsTo(log: Log, pageRecords: number): OffsetQueries {
  return {
    offsetsAt: async at => log.map((records, i) => 10 * i + records.filter(({ timeMs }) => timeMs < at).length),
    controlIn: async (partition, from, end) => {
      const nextOffset = Math.min(end, from + pageRecords)
      const all = Array.from({ length: nextOffset - from }, (_, i) => from + i)
      return { offsets: all.filter(offset => log[partition]![offset - 10 * partition]!.isControl), nextOffset }
    },
  }
}

test('finds the newest records that are no control records', async () => {
  const stored = fc.record({ timeMs: fc.integer({ min: 1, max: 40 }).map(n => n * 997), isControl: fc.boolean() })
  const partition = fc.array(stored, { maxLength: 12 }).map(all => all.toSorted((a, b) => a.timeMs - b.timeMs))
  const logs = fc.array(partition, { minLength: 1, maxLength: 5 })
  const newestFirst = (records: readonly Stored[]) =>
    records.flatMap(({ timeMs, isControl }) => (isControl ? [] : [timeMs])).toSorted((a, b) => b - a)
  await fc.assert(
    fc.property(logs, fc.integer({ min: 1, max: 15 }), fc.nat(50_000), async (log, count, nowMs) => {
      const offsets = await newestData(rangesOf(log), count, questionsTo(log, 3), nowMs)
      const chosen = log.flatMap((records, i) => records.slice(offsets[i]! - 10 * i))
      expect(newestFirst(chosen)).toEqual(newestFirst(log.flat()).slice(0, count))
    }),
    { numRuns: 500 },
  )
})

test('needs few questions behind a long run of control records, and none without streams', async () => {
  const log = [Array.from({ length: 10_000 }, (_, i) => ({ timeMs: 1, isControl: i > 2 }))]
  const { offsetsAt, controlIn } = questionsTo(log, 10_000)
  let asked = 0
  const questions: OffsetQueries = {
    offsetsAt,
    controlIn: (...range) => {
      asked++
      return controlIn(...range)
    },
  }
  expect([await newestData(rangesOf(log, false), 1, questions, 5), asked]).toEqual([[9_999], 0])
  expect([await newestData(rangesOf(log), 1, questions, 5), asked]).toEqual([[2], 15])
})

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { PartitionBatch, PartitionCursor } from './partition-cursor.ts'
import { type BatchSource, inTimeOrder } from './time-order.ts'

/** Partitions as the times of their records, in batches of `size`; each record is a run of its own. */
function sourcesOf(log: readonly (readonly number[])[], size: number): BatchSource[] {
  return log.map((times, partition) => {
    const position = { at: 'offset' as const, offset: 0 }
    const cursor = { partition, position, compactedBelow: 0 } as unknown as PartitionCursor
    async function* batches(): AsyncGenerator<PartitionBatch> {
      for (let at = 0; at < times.length; at += size) {
        const own = times.slice(at, at + size)
        position.offset = at + own.length
        const runs = own.map((timestamp, i) => ({
          columns: { count: 1 },
          first: 0,
          end: 1,
          baseOffset: at + i,
          timestamp,
        }))
        const batch = { cursor, runs, baseOffset: at, nextOffset: position.offset, byteLength: own.length }
        yield batch as unknown as PartitionBatch
      }
    }
    return { batches: batches(), cursors: [cursor] }
  })
}

test('records of all partitions come in order of time, each once', async () => {
  const log = fc.array(fc.array(fc.nat(50), { maxLength: 12 }), { minLength: 1, maxLength: 5 })
  await fc.assert(
    fc.property(log, fc.integer({ min: 1, max: 5 }), async (partitions, size) => {
      const sorted = partitions.map(times => times.toSorted((a, b) => a - b))
      const sources = sourcesOf(sorted, size)
      const ends = new Map(sources.map(({ cursors }, i) => [cursors[0]!, sorted[i]!.length]))
      const seen: number[] = []
      const next = sorted.map(() => 0)
      for await (const { cursor, runs, baseOffset, nextOffset } of inTimeOrder(sources, ends)) {
        expect(baseOffset).toBe(next[cursor.partition])
        expect(runs).toHaveLength(nextOffset - baseOffset)
        next[cursor.partition] = nextOffset
        seen.push(...runs.map(run => run.timestamp))
      }
      expect(seen).toEqual(sorted.flat().toSorted((a, b) => a - b))
    }),
  )
})

test('what comes behind is left to the sources', async () => {
  const sources = sourcesOf(
    [
      [1, 3, 5, 7],
      [2, 4, 6, 8],
    ],
    1,
  )
  const ends = new Map(sources.map(({ cursors }) => [cursors[0]!, 2]))
  const seen: number[] = []
  for await (const { runs } of inTimeOrder(sources, ends)) seen.push(...runs.map(run => run.timestamp))
  expect(seen).toEqual([1, 2, 3, 4])
  const rest = await Promise.all(sources.map(({ batches }) => batches.next()))
  expect(rest.map(({ value }) => value?.runs[0]?.timestamp)).toEqual([5, 6])
})

test('the order extends to the end of a fold that has overtaken the read', async () => {
  const sources = sourcesOf(
    [
      [1, 3, 5],
      [2, 4, 6],
    ],
    1,
  )
  const ends = new Map(sources.map(({ cursors }) => [Object.assign(cursors[0]!, { compactedBelow: 3 }), 1]))
  const times: number[] = []
  for await (const { runs } of inTimeOrder(sources, ends)) times.push(...runs.map(({ timestamp }) => timestamp))
  expect(times).toEqual([1, 2, 3, 4, 5, 6])
})

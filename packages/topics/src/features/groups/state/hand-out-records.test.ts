import { expect, test } from 'vitest'
import { HandOutRecords } from './hand-out-records.ts'

const record = (lock: number, attempts = 0, deaths = 0) => ({ lock, attempts, deaths })

test('records leave, and a copy keeps them', () => {
  const all = new Map([
    [3, record(1)],
    [4, record(0, 2, 1)],
    [9, record(1)],
    [1_000_000, record(5)],
  ])
  const records = HandOutRecords.of(all)
  expect(new Map(records)).toEqual(all)
  expect([records.isFresh, records.size, records.lockOf(9), records.lockOf(5)]).toEqual([false, 4, 1, undefined])
  const copy = records.copy()
  expect([4, 4, 5].map(offset => records.delete(offset))).toEqual([true, false, false])
  all.delete(4)
  expect(new Map(records.entries())).toEqual(all)
  expect([...records.keys()]).toEqual([3, 9, 1_000_000])
  expect([...records.values()]).toEqual([...all.values()])
  expect([records.has(4), records.get(4), records.lockOf(4), records.size]).toEqual([false, undefined, undefined, 3])
  expect([copy.get(4), copy.size]).toEqual([record(0, 2, 1), 4])
})

test('every record is found, in any order', () => {
  const offsets = Array.from({ length: 300 }, (_, i) => i * 3 + (i % 2))
  const records = new HandOutRecords(offsets, offsets)
  const isThere = (offset: number): boolean => records.get(offset)?.lock === offset
  for (const order of [offsets, offsets.toReversed(), offsets.toSorted((a, b) => (a % 7) - (b % 7))])
    expect(order.every(isThere)).toBe(true)
  expect([-1, 1, 2, 1_000].some(isThere)).toBe(false)
})

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)

test('a run is held only if each of its records is, on both sides of a word of the bitmap', () => {
  const records = new HandOutRecords(range(100, 200), new Array(100).fill(0))
  records.deleteRun(range(130, 165))
  expect([records.size, records.offsets()]).toEqual([65, [...range(100, 130), ...range(165, 200)]])
  const held = [range(100, 130), range(165, 200)]
  const others = [range(100, 131), range(164, 200), range(99, 102), range(199, 201), [100, 102], []]
  expect([held.every(run => records.hasRun(run)), others.some(run => records.hasRun(run))]).toEqual([true, false])
  expect(records.among(range(128, 167))).toEqual([128, 129, 165, 166])
  records.deleteRun(range(100, 130))
  expect(records.offsets()).toEqual(range(165, 200))
})

test('a hand-out with a gap has no runs', () => {
  const records = new HandOutRecords([1, 3, 4], [0, 0, 0])
  expect([records.hasRun([3, 4]), records.among([1, 2, 3])]).toEqual([false, [1, 3]])
})

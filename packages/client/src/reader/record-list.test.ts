import { expect, test } from 'vitest'
import type { RecordColumns, RecordOrigin } from './received-record.ts'
import { RecordList } from './record-list.ts'

test.each([[], [1], [1, 3], [-1], [0, -1], [9]].map(bounds => ({ bounds })))(
  'slice with $bounds selects what an array would',
  ({ bounds }) => {
    const run = { columns: {} as RecordColumns, first: 1, end: 3, timestamp: 0 }
    const runs = [10, 20].map(baseOffset => ({ ...run, baseOffset }))
    const records = new RecordList({} as RecordOrigin<unknown, string>, runs)
    expect(records.slice(...bounds).map(({ offset }) => offset)).toEqual([11, 12, 21, 22].slice(...bounds))
  },
)

function iterator() {
  const runOf = (baseOffset: number, end: number) => ({
    columns: {} as RecordColumns,
    first: 1,
    end,
    baseOffset,
    timestamp: 0,
  })
  const runs = [runOf(0, 1), runOf(10, 3), runOf(20, 1), runOf(30, 2), runOf(40, 1)]
  return new RecordList({} as RecordOrigin<unknown, string>, runs)[Symbol.iterator]()
}

test('the iterator skips empty runs, and stays done', () => {
  const records = iterator()
  expect(Array.from(records, ({ offset }) => offset)).toEqual([11, 12, 31])
  expect([records.next(), records.next()]).toEqual(new Array(2).fill({ value: undefined, done: true }))
})

test('the iterator has the helpers of a generator, and ends as one does', () => {
  const records = iterator()
  // The package compiles without the types of the iterator helpers.
  const firstTwo: Iterable<{ offset: number }> = Reflect.get(records, 'take').call(records, 2)
  expect(Array.from(firstTwo, ({ offset }) => offset)).toEqual([11, 12])
  expect(records.next().done).toBe(true)

  const failed = iterator()
  expect(() => failed.throw(new Error('stop'))).toThrow('stop')
  expect(failed.next().done).toBe(true)
  expect(iterator().return('last')).toEqual({ value: 'last', done: true })
})

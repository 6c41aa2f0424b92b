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

import type { KeyRecord } from '@millrace/topics'
import { expect, test } from 'vitest'
import { newestFirst } from './key-history.ts'

const KEY = Uint8Array.of(1)
const END = 10_000_000

/** A partition that has the key at these offsets, and counts the records that are read. */
function partitionWith(offsets: readonly number[], valueBytes = 10, logStartOffset = 0) {
  const data = { key: KEY, value: new Uint8Array(valueBytes), headers: [], contentType: '', createTime: 0 }
  const recordAt = (offset: number): KeyRecord => ({ offset, timestamp: offset, data })
  const partition = {
    core: { logStartOffset },
    recordsRead: 0,
    keys: {
      latest: async () => (offsets.length === 0 ? undefined : recordAt(offsets.at(-1)!)),
      async read(_key: Uint8Array, from: number, bytesMax: number) {
        if (from < logStartOffset) throw new Error(`offset ${from} is below the start of the log`)
        const at = offsets.findIndex(offset => offset >= from)
        const found = at < 0 ? [] : offsets.slice(at, at + Math.ceil(bytesMax / valueBytes))
        partition.recordsRead += found.length
        return { records: found.map(recordAt), nextOffset: (found.at(-1) ?? END - 1) + 1, highWatermark: END }
      },
    },
  }
  return partition
}

async function offsetsOf(records: AsyncIterable<KeyRecord>, countMax = Number.POSITIVE_INFINITY): Promise<number[]> {
  const offsets: number[] = []
  for await (const { offset } of records) if (offsets.push(offset) === countMax) break
  return offsets
}

const series = (count: number, first: number, step = 1): number[] =>
  Array.from({ length: count }, (_, i) => first + i * step)

const HISTORIES = {
  none: [],
  'the first record': [0],
  sparse: series(20, 7, 499_999),
  dense: series(3_000, END - 3_000),
  'bursts between gaps': [...series(500, 100), ...series(40, 5_000_000, 3), END - 1],
}

test.each(Object.entries(HISTORIES))('every record comes once, the newest first: %s', async (_name, offsets) => {
  for (const isLate of [false, true]) {
    const records = newestFirst(partitionWith(offsets), KEY, { first: 0, end: END }, () => isLate)
    expect(await offsetsOf(records)).toEqual(offsets.toReversed())
  }
})

test('records that are larger than a window come one by one', async () => {
  const records = newestFirst(partitionWith([3, 4, 5, 90], 1_100_000), KEY, { first: 0, end: END }, () => false)
  expect(await offsetsOf(records)).toEqual([90, 5, 4, 3])
})

test('only the range is read, as far as the log still has it', async () => {
  const within = (first: number, logStartOffset: number) =>
    offsetsOf(newestFirst(partitionWith(series(10, 0, 10), 10, logStartOffset), KEY, { first, end: 50 }, () => false))
  expect(await within(20, 0)).toEqual([40, 30, 20])
  expect(await within(0, 21)).toEqual([40, 30])
})

test('the newest records of a long history are found without reading it', async () => {
  const partition = partitionWith([...series(50_000, 0), END - 1])
  const records = newestFirst(partition, KEY, { first: 0, end: END }, () => false)
  expect(await offsetsOf(records, 100)).toEqual([END - 1, ...series(99, 49_999, -1)])
  expect(partition.recordsRead).toBeLessThan(1_000)
})

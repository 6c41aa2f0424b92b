import {
  decodeFrame,
  encodeRecordSet,
  type Frame,
  FrameRecords,
  isSparse,
  type RecordInput,
  sealSparseFrame,
} from '@millrace/record'
import { expect, test } from 'vitest'
import { PackedRecords } from './packed-records.ts'

const text = (value: string) => new TextEncoder().encode(value)

function stored(first: number, timestamp: number, records: RecordInput[]) {
  const offsets = records.map((_, i) => first + i)
  const timestamps = records.map(() => timestamp)
  const set = encodeRecordSet(records, { anyTimes: true })
  const range = { first, end: first + records.length, timestamp }
  return new FrameRecords(sealSparseFrame({ group: 1, ...range, offsets, timestamps, set }))
}

function opened(packed: PackedRecords) {
  const frame = decodeFrame(packed.seal()!.bytes, 0) as Frame
  expect(isSparse(frame)).toBe(true)
  const records = new FrameRecords(frame)
  return [...records.set].map((record, i) => [records.offset(i), records.timestamp(i), record])
}

test('records of several frames keep their offsets, timestamps and all fields', () => {
  const headers = [
    { name: 'größe', value: text('1') },
    { name: 'größe', value: text(''), isNull: true as const },
  ]
  const first = stored(10, 9_000, [
    { value: text('plain'), createTime: 1 },
    { value: text('not wanted'), createTime: 2 },
    { key: text(''), value: null, createTime: 4_000_000_000_000, contentType: 'text/plain' },
  ])
  const second = stored(5_000_000, 8_000, [
    { key: text('k'), value: text(''), createTime: 3, headers, id: 'é-1' },
    { value: text('due'), createTime: 4, scheduledFor: 77, partOf: { topic: 'flows', id: 'f' } },
  ])
  const wanted = [
    [first, 0],
    [first, 2],
    [second, 0],
    [second, 1],
  ] as const
  const packed = new PackedRecords()

  for (const [records, i] of wanted) expect(packed.add(records, i)).toBe(true)

  expect(opened(packed)).toEqual(wanted.map(([from, i]) => [from.offset(i), from.timestamp(i), from.set.record(i)]))
})

test('a record that does not suit the frame is left out, and the others are unchanged', () => {
  const short = { value: text('short'), createTime: 1 }
  const near = stored(0, 1, [short, { value: new Uint8Array(5_000), createTime: 1 }, short])
  const far = stored(2 ** 32, 1, [short])
  const packed = new PackedRecords()

  const added = [packed.add(near, 0), packed.add(near, 1), packed.add(near, 2), packed.add(far, 0)]

  expect(added).toEqual([true, false, true, false])
  expect(opened(packed)).toEqual([0, 2].map(i => [i, 1, near.set.record(i)]))
})

test('without records there is no frame', () => {
  expect(new PackedRecords().seal()).toBeUndefined()
})

import { type Frame, FrameKind } from '@millrace/record'
import { collectGarbage } from '@millrace/record/testing'
import { expect, test } from 'vitest'
import { RecentFrames } from './recent-frames.ts'

const [one, two] = [{ compactedBelow: 0 }, { compactedBelow: 0 }]

function frame(baseOffset: number, bytes = 100): Frame {
  const header = { baseOffset, recordCount: 10, kind: FrameKind.records }
  return { header, bytes: new Uint8Array(bytes) } as Frame
}

test('finds the frame of a record, of the right partition', () => {
  const recent = new RecentFrames()
  recent.add(one, [frame(0), frame(10)])
  recent.add(two, [frame(10)])
  expect(recent.find(one, 9)?.frame.header.baseOffset).toBe(0)
  expect(recent.find(one, 10)?.end).toBe(20)
  expect([recent.find(one, 20), recent.find(two, 9)]).toEqual([undefined, undefined])
})

test('a long read keeps every frame of it, also the first one', () => {
  const recent = new RecentFrames()
  recent.add(
    one,
    Array.from({ length: 2_000 }, (_, i) => frame(10 * i)),
  )
  for (const offset of [0, 9, 10, 10_005, 19_999])
    expect(recent.find(one, offset)?.frame.header.baseOffset).toBe(Math.floor(offset / 10) * 10)
  expect(recent.find(one, 5)).toBe(recent.find(one, 6))
})

test('forgets the reads that were not used for longest, by number and by bytes', () => {
  const recent = new RecentFrames()
  for (let i = 0; i < 64; i++) recent.add(one, [frame(10 * i)])
  recent.find(one, 0)
  recent.add(one, [frame(1_000)])
  expect([recent.find(one, 0) === undefined, recent.find(one, 10) === undefined]).toEqual([false, true])
  recent.add(one, [frame(2_000, 16 * 1_048_576)])
  expect([recent.find(one, 0), recent.find(one, 1_000)]).toEqual([undefined, undefined])
  expect(recent.find(one, 2_000)).toBeDefined()
})

test('forgets the read that a member has just passed, but not that of a group far behind', () => {
  const recent = new RecentFrames()
  for (const offset of [0, 100_000, 100_010]) recent.add(one, [frame(offset)])
  recent.add(two, [frame(100_000)])
  for (let i = 0; i < 3; i++) recent.dropBefore(one, 100_015)
  expect([0, 100_000, 100_010].map(offset => recent.find(one, offset) !== undefined)).toEqual([true, false, true])
  expect(recent.find(two, 100_000)).toBeDefined()
})

test('cached frames do not keep their partition in memory', async () => {
  const recent = new RecentFrames()
  const partition = new WeakRef({ compactedBelow: 0 })
  recent.add(partition.deref()!, [frame(0)])
  await collectGarbage()
  expect([partition.deref(), recent.find(one, 0)]).toEqual([undefined, undefined])
})

import { type Frame, FrameKind } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import { GroupFrames } from './group-frames.ts'

function partition() {
  const frameAt = (baseOffset: number) =>
    ({ header: { baseOffset, recordCount: 10, kind: FrameKind.records }, bytes: new Uint8Array(100) }) as Frame
  const read = vi.fn(async (offset: number) => ({ frames: [frameAt(offset), frameAt(offset + 10)] }))
  const replica = { compactedBelow: 0, read }
  return { replica, frames: new GroupFrames(replica as never) }
}

test('frames that were read for their keys serve the hand-out, until a fold', async () => {
  const { replica, frames } = partition()
  const [, second] = await frames.read(0)
  expect(frames.cached(15)?.frame).toBe(second)
  expect(partition().frames.cached(15)).toBeUndefined()
  replica.compactedBelow = 5
  expect(frames.cached(15)).toBeUndefined()
})

test('frames are read again if a fold finishes during the read', async () => {
  const { replica, frames } = partition()
  const opening = frames.open(0)
  replica.compactedBelow = 5
  const { frame } = await opening
  expect(frame).toBe((await replica.read.mock.results[1]!.value).frames[0])
})

test('members that miss the same frames share one read', async () => {
  const { replica, frames } = partition()
  const opened = await Promise.all([0, 5, 15, 25].map(offset => frames.open(offset)))
  expect(opened.map(({ frame }) => frame.header.baseOffset)).toEqual([0, 0, 10, 25])
  expect(replica.read.mock.calls.map(([offset]) => offset)).toEqual([0, 25])
})

test('a member that has waited for a failed read reads for itself', async () => {
  const { replica, frames } = partition()
  replica.read.mockRejectedValueOnce(new Error('removed'))
  const results = await Promise.allSettled([frames.open(0), frames.open(5)])
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled'])
})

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

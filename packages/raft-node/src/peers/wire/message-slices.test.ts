import { expect, test } from 'vitest'
import { addSlice, MessageSlices } from './message-slices.ts'

test('adjacent pieces are merged', () => {
  const memory = new Uint8Array(100).map((_, i) => i)
  const slices: Uint8Array[] = []
  for (const [from, to] of [
    [0, 10],
    [10, 30],
    [40, 50],
    [30, 40],
  ] as const)
    addSlice(slices, memory.subarray(from, to))
  expect(slices.map(slice => [slice.byteOffset, slice.length])).toEqual([
    [0, 30],
    [40, 10],
    [30, 10],
  ])
  expect(new MessageSlices(slices).length).toBe(50)
})

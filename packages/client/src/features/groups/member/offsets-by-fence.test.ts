import { expect, test } from 'vitest'
import { OffsetsByFence } from './offsets-by-fence.ts'

const taken = (lists: OffsetsByFence) =>
  lists.take().map(({ partition, fence, offsets }) => [partition, fence, offsets])

test('offsets are listed in ascending order for each partition and fence', () => {
  const lists = new OffsetsByFence()
  for (const offset of [10, 9, 11]) {
    lists.add(0, 5, offset)
    lists.add(1, 5, offset + 10)
    lists.add(1, 6, 40 - offset)
  }
  expect(taken(lists)).toEqual([
    [0, 5, [9, 10, 11]],
    [1, 5, [19, 20, 21]],
    [1, 6, [29, 30, 31]],
  ])
})

test('an offset that follows a message goes into the next one', () => {
  const lists = new OffsetsByFence()
  lists.add(0, 5, 1)
  const first = taken(lists)
  expect(lists.isEmpty).toBe(true)
  lists.add(0, 5, 2)
  expect([first, taken(lists)]).toEqual([[[0, 5, [1]]], [[0, 5, [2]]]])
})

import { expect, test } from 'vitest'
import { OffsetRanges } from './offset-ranges.ts'

function* orders(left: readonly number[]): Generator<number[]> {
  if (left.length === 0) yield []
  for (const first of left) for (const rest of orders(left.filter(one => one !== first))) yield [first, ...rest]
}

test('has what was added, in any order, as the fewest ranges', () => {
  for (const order of orders([0, 1, 2, 4, 5, 7])) {
    const ranges = new OffsetRanges()
    expect(order.map(offset => ranges.add(offset))).not.toContain(false)
    expect(order.map(offset => ranges.add(offset))).not.toContain(true)
    expect(ranges.bounds).toEqual([0, 3, 4, 6, 7, 8])
  }
})

test('is the same when it is made from its runs', () => {
  const ranges = OffsetRanges.ofRuns(new OffsetRanges([0, 3, 2 ** 40, 2 ** 40 + 1]).runs)
  expect([ranges.size, ...ranges]).toEqual([4, 0, 1, 2, 2 ** 40])
  expect([0, 2, 3, 2 ** 40, 2 ** 40 + 1].map(offset => ranges.has(offset))).toEqual([true, true, false, true, false])
})

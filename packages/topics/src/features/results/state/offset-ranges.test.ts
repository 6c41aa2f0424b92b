import { expect, test } from 'vitest'
import { OffsetRanges } from './offset-ranges.ts'

function* orders(left: readonly number[]): Generator<number[]> {
  if (left.length === 0) yield []
  for (const first of left) for (const rest of orders(left.filter(one => one !== first))) yield [first, ...rest]
}

test('has what was added, in any order, as the fewest ranges', () => {
  for (const order of orders([0, 1, 2, 4, 5, 7])) {
    const ranges = new OffsetRanges()
    expect(order.map(offset => ranges.add(offset))).not.toContain(0)
    expect(order.map(offset => ranges.add(offset))).not.toContain(1)
    expect(ranges.bounds).toEqual([0, 3, 4, 6, 7, 8])
  }
})

test('adds ranges and removes a prefix as a plain set does', () => {
  const offsets = [0, 1, 2, 3, 4, 5]
  const of = (isIn: (offset: number) => boolean) => {
    const ranges = new OffsetRanges()
    for (const offset of offsets.filter(isIn)) ranges.add(offset)
    return ranges
  }
  const shape = ({ size, bounds }: OffsetRanges) => `${size}: ${bounds}`
  for (let bits = 0; bits < 64; bits++)
    for (const from of offsets) {
      const has = (offset: number) => (bits & (1 << offset)) !== 0
      const trimmed = of(has)
      trimmed.removeBelow(from)
      expect(shape(trimmed)).toBe(shape(of(offset => has(offset) && offset >= from)))
      for (const last of offsets.slice(from)) {
        const grown = of(has)
        grown.add(from, last + 1)
        expect(shape(grown)).toBe(shape(of(offset => has(offset) || (offset >= from && offset <= last))))
      }
    }
})

test('is the same when it is made from its runs', () => {
  const ranges = OffsetRanges.ofRuns(new OffsetRanges([0, 3, 2 ** 40, 2 ** 40 + 1]).runs)
  expect([ranges.size, ...ranges.ranges()]).toEqual([4, [0, 3], [2 ** 40, 2 ** 40 + 1]])
  expect([0, 2, 3, 2 ** 40, 2 ** 40 + 1].map(offset => ranges.has(offset))).toEqual([true, true, false, true, false])
})

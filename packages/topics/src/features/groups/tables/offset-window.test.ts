import { expect, test } from 'vitest'
import { OffsetWindow } from './offset-window.ts'

test('the start moves over offsets that follow each other, however far ahead others are', () => {
  const window = new OffsetWindow(10)
  for (const offset of [12, 5000, 13, 11]) window.add(offset)
  expect([window.start, window.end, [...window.above()]]).toEqual([10, 5001, [11, 12, 13, 5000]])
  window.add(10)
  expect([window.start, [...window.above()]]).toEqual([14, [5000]])
  expect([9, 13, 14, 4999, 5000, 5001].map(offset => window.has(offset))).toEqual([
    true,
    true,
    false,
    false,
    true,
    false,
  ])
})

test('it agrees with a set, whatever the order', () => {
  let seed = 7
  const random = (bound: number) => {
    seed = (seed * 48271) % 2147483647
    return seed % bound
  }
  for (let round = 0; round < 50; round++) {
    const first = random(1000)
    const window = new OffsetWindow(first)
    const past = new Set<number>()
    for (let step = 0; step < 300; step++) {
      if (random(40) === 0) {
        const to = first + random(400)
        window.moveTo(to)
        for (let offset = first; offset < to; offset++) past.add(offset)
      } else if (random(20) === 0) {
        const from = first + random(330)
        const to = from + 1 + random(70)
        const all = Array.from({ length: to - from }, (_, i) => from + i)
        expect(window.firstPresent(from, to)).toBe(all.find(offset => past.has(offset)) ?? to)
        expect(Math.min(window.firstAbsent(from), to)).toBe(all.find(offset => !past.has(offset)) ?? to)
        window.addRange(from, to)
        for (const offset of all) past.add(offset)
      } else {
        const offset = first + random(400)
        window.add(offset)
        past.add(offset)
      }
    }
    for (let offset = first; offset < first + 420; offset++) expect(window.has(offset)).toBe(past.has(offset))
    expect(past.has(window.start)).toBe(false)
  }
})

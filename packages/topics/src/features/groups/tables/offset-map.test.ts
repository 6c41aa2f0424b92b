import { seededRandom } from '@millrace/log-store/testing'
import { expect, test } from 'vitest'
import { OffsetMap } from './offset-map.ts'

test('it is a map, whatever happens to it', () => {
  const random = seededRandom(7)
  const map = new OffsetMap()
  const model = new Map<number, number>()
  // Near each other, across the ends of blocks, and far away.
  const offsetOf = (): number => [0, 1_000, 5_000_000_000][Math.floor(random() * 3)]! + Math.floor(random() * 2_100)
  for (let i = 0; i < 50_000; i++) {
    const offset = offsetOf()
    const isGrowing = Math.floor(i / 5_000) % 2 === 0
    if (random() < (isGrowing ? 0.7 : 0.3)) {
      map.set(offset, i)
      model.set(offset, i)
    } else if (map.delete(offset) !== model.delete(offset)) expect.fail(`delete ${offset}`)
    const other = offsetOf()
    if (map.get(other) !== model.get(other) || map.has(other) !== model.has(other)) expect.fail(`get ${other}`)
    if (map.size !== model.size) expect.fail('size')
  }
  expect([...map.keys()].sort((a, b) => a - b)).toEqual([...model.keys()].sort((a, b) => a - b))
  map.clear()
  expect([map.size, map.get(0), [...map.keys()]]).toEqual([0, undefined, []])
})

test('a range has the effect of its single offsets, also across blocks', () => {
  const random = seededRandom(8)
  const [map, model] = [new OffsetMap(), new OffsetMap()]
  for (let i = 0; i < 600; i++) {
    const from = 5_000_000_000 + Math.floor(random() * 3_000)
    const to = from + Math.floor(random() ** 3 * 2_500)
    const offsets = Array.from({ length: to - from }, (_, at) => from + at)
    const value = i % 3
    expect([map.countIn(from, to), map.countIn(from, to, value)]).toEqual([
      offsets.filter(offset => model.has(offset)).length,
      offsets.filter(offset => model.get(offset) === value).length,
    ])
    if (random() < 0.4) {
      map.setRange(from, to, value)
      for (const offset of offsets) model.set(offset, value)
    } else {
      map.deleteRange(from, to)
      for (const offset of offsets) model.delete(offset)
    }
    expect([map.size, map.bytes]).toEqual([model.size, model.bytes])
  }
})

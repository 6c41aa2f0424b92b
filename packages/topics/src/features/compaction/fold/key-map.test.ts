import { expect, test } from 'vitest'
import { halfSipHash } from '../../keys/key-hash.ts'
import { KeyMap } from './key-map.ts'

const SEED = [1, 2] as const
const within = (key: string) => [Buffer.from(`<${key}>`), 1, 1 + key.length] as const

test('keys keep their newest offsets while the map grows', () => {
  const map = new KeyMap(SEED)
  const keys = Array.from({ length: 1_000 }, (_, length) => 'k'.repeat(length))
  for (const base of [0, 2 ** 40]) for (const key of keys) map.set(...within(key), base + key.length)
  expect(keys.map(key => map.get(...within(key)))).toEqual(keys.map(key => 2 ** 40 + key.length))
  expect(map.get(...within('other'))).toBe(-1)
})

test('keys with the same hash stay apart', () => {
  const [a, b] = [within('139471'), within('144482')]
  expect(halfSipHash(...a, SEED)).toBe(halfSipHash(...b, SEED))
  const map = new KeyMap(SEED)
  map.set(...a, 1)
  expect(map.get(...b)).toBe(-1)
  map.set(...b, 2)
  expect([map.get(...a), map.get(...b)]).toEqual([1, 2])
})

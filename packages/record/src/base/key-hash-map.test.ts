import { expect, test } from 'vitest'
import { KeyHashMap } from './key-hash-map.ts'

test('hashes on both sides of 2^31 stay apart, and come back unsigned', () => {
  const hashes = [1, 2 ** 31 - 1, 2 ** 31, 2 ** 31 + 1, 2 ** 32 - 1]
  const map = new KeyHashMap<string>()
  for (const hash of hashes) map.set(hash, `${hash}`)
  expect([...map]).toEqual(hashes.map(hash => [hash, `${hash}`]))
  map.delete(2 ** 31 + 1)
  expect([map.size, map.get(1), map.get(2 ** 31 + 1), map.get(2 ** 31)]).toEqual([4, '1', undefined, '2147483648'])
})

test('a repeated lookup sees each change of its own entry, and of no other', () => {
  const map = new KeyHashMap<string>()
  const hash = 0xffff_fff0
  const steps = [
    () => map.set(0, 'other'),
    () => map.set(hash, 'first'),
    () => map.set(hash, 'second'),
    () => map.delete(0),
    () => map.delete(hash),
  ]
  const seen = steps.map(step => {
    step()
    return map.get(hash)
  })
  expect(seen).toEqual([undefined, 'first', 'second', 'second', undefined])
})

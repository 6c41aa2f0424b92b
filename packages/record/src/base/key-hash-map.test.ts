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

import { expect, test } from 'vitest'
import { YoungKeys } from './young-keys.ts'

test('entries are sorted by all bits of their hash, and then by offset', () => {
  const hashes = Array.from({ length: 96 }, (_, offset) => 2 ** (31 - (offset % 32)))
  const young = new YoungKeys(0)
  for (const [offset, hash] of hashes.entries()) young.add(hash, offset)
  const offsets = [...hashes.keys()].sort((a, b) => hashes[a]! - hashes[b]!)
  expect(young.sorted()).toEqual({
    hashes: Uint32Array.from(offsets, offset => hashes[offset]!),
    offsets: Uint32Array.from(offsets),
  })
})

test('newest finds busy, rare and colliding hashes below every offset', () => {
  const hashes = Array.from({ length: 200 }, (_, offset) =>
    offset % 50 === 7 ? 2 : offset % 3 === 0 ? 1 + 2 ** 31 : 1,
  )
  const young = new YoungKeys(0)
  for (const [offset, hash] of hashes.entries()) young.add(hash, offset)
  for (const hash of [1, 1 + 2 ** 31, 2, 3])
    for (let below = 0; below <= hashes.length; below++)
      expect(young.newest(hash, 0, below)).toBe(hashes.slice(0, below).lastIndexOf(hash))
})

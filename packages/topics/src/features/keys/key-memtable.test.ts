import { expect, test } from 'vitest'
import { KeyMemtable } from './key-memtable.ts'

test('entries are sorted by all bits of their hash, and then by offset', () => {
  const hashes = Array.from({ length: 96 }, (_, offset) => 2 ** (31 - (offset % 32)))
  const memtable = new KeyMemtable(0)
  for (const [offset, hash] of hashes.entries()) memtable.add(hash, offset)
  const offsets = [...hashes.keys()].sort((a, b) => hashes[a]! - hashes[b]!)
  expect(memtable.sorted()).toEqual({
    hashes: Uint32Array.from(offsets, offset => hashes[offset]!),
    offsets: Uint32Array.from(offsets),
  })
})

test('newest finds busy, rare and colliding hashes below every offset', () => {
  const hashes = Array.from({ length: 200 }, (_, offset) =>
    offset % 50 === 7 ? 2 : offset % 3 === 0 ? 1 + 2 ** 31 : 1,
  )
  const memtable = new KeyMemtable(0)
  for (const [offset, hash] of hashes.entries()) memtable.add(hash, offset)
  for (const hash of [1, 1 + 2 ** 31, 2, 3])
    for (let below = 0; below <= hashes.length; below++)
      expect(memtable.newest(hash, 0, below)).toBe(hashes.slice(0, below).lastIndexOf(hash))
})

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

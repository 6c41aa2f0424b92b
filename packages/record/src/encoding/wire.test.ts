import { expect, test } from 'vitest'
import { readPacked, readSigned } from './wire.ts'

test.each([readPacked, readSigned])('%o refuses a count that its bytes cannot hold before it allocates', read => {
  // No array can have this length, so an allocation would fail with a RangeError.
  expect(() => read(Uint8Array.of(1, 2), 2 ** 50, 'list')).toThrow(expect.objectContaining({ code: 'CORRUPT_BATCH' }))
  expect(read(Uint8Array.of(1, 2), 2, 'list')).toHaveLength(2)
})

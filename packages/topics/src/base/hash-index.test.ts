import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { HashIndex } from './hash-index.ts'

/** Few hashes with few starts, so that many of them meet. */
const hash = fc.record({ start: fc.integer({ min: 0, max: 5 }), end: fc.integer({ min: 0, max: 9 }) })

test('finds what was set last under a hash, until that is deleted', async () => {
  await fc.assert(
    fc.property(fc.array(fc.record({ hash, isDeleted: fc.boolean() }), { maxLength: 300 }), steps => {
      const hashes = new Map<number, Buffer>()
      const index = new HashIndex(number => hashes.get(number)!)
      const model = new Map<string, number>()
      for (const [i, { hash, isDeleted }] of steps.entries()) {
        const bytes = Buffer.from([hash.start * 15, 0, 0, 0, hash.end])
        hashes.set(i + 1, bytes)
        if (isDeleted) index.delete(bytes)
        else index.set(bytes, i + 1)
        if (isDeleted) model.delete(bytes.toString('hex'))
        else model.set(bytes.toString('hex'), i + 1)
        for (let start = 0; start < 6; start++)
          for (let end = 0; end < 10; end++) {
            const sought = Buffer.from([start * 15, 0, 0, 0, end])
            expect(index.get(sought)).toBe(model.get(sought.toString('hex')))
          }
      }
    }),
    { numRuns: 30 },
  )
})

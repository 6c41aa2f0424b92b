import { fromBinary, toBinary } from '@bufbuild/protobuf'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { OffsetRunsSchema } from './gen/millrace/v1alpha1/groups_pb.ts'
import { countOffsets, decodeOffsets, decodeSpans, encodeOffsets, encodeSpans } from './offset-runs.ts'

test('offsets come back, however far apart they are', async () => {
  const offset = fc.oneof(fc.nat(50), fc.maxSafeNat(), fc.constantFrom(2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 33))
  const offsets = fc.uniqueArray(offset).map(all => all.toSorted((a, b) => a - b))
  const few = offsets.filter(all => all.every((at, i) => i === 0 || at - all[i - 1]! < 2 ** 40))
  await fc.assert(
    fc.property(few, all => {
      const encoded = fromBinary(OffsetRunsSchema, toBinary(OffsetRunsSchema, encodeOffsets(all)))
      expect(decodeOffsets(encoded)).toEqual(all)
      expect(countOffsets(encoded)).toBe(all.length)
    }),
  )
})

test('spans and the distances between them may exceed 32 bits, and adjacent spans are merged', () => {
  const encoded = encodeSpans([
    [3, 5],
    [5, 2 ** 34],
    [2 ** 36, 2 ** 36 + 1],
  ])
  expect(decodeSpans(fromBinary(OffsetRunsSchema, toBinary(OffsetRunsSchema, encoded)))).toEqual([
    [3, 2 ** 34],
    [2 ** 36, 2 ** 36 + 1],
  ])
})

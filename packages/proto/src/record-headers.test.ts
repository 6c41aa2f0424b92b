import { create, fromBinary, fromJson, toBinary, toJson } from '@bufbuild/protobuf'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ReadRecordSchema } from './gen/millrace/v1alpha1/log_pb.ts'
import { decodeHeaders, encodeHeaders } from './record-headers.ts'

const name = fc.constantFrom('hop', 'trace', '2', '1', '', '__proto__', 'constructor')
const header = fc.oneof(
  fc.record({ name, value: fc.uint8Array({ maxLength: 3 }) }),
  fc.record({ name, value: fc.constant(new Uint8Array(0)), isNull: fc.constant<true>(true) }),
)

test('headers come back in their order, also where names repeat, in binary and in JSON', async () => {
  await fc.assert(
    fc.property(fc.array(header, { maxLength: 6 }), headers => {
      const message = create(ReadRecordSchema, encodeHeaders(headers))
      for (const received of [
        fromBinary(ReadRecordSchema, toBinary(ReadRecordSchema, message)),
        fromJson(ReadRecordSchema, toJson(ReadRecordSchema, message)),
      ]) {
        expect(decodeHeaders(received)).toEqual(headers)
        // A program of the first release knows the map only.
        for (const { name } of headers)
          expect(received.headers[name]).toEqual(headers.findLast(other => other.name === name)?.value)
      }
    }),
  )
})

test('the list is sent only where the map does not say everything', () => {
  const value = new Uint8Array([1])
  const other = { name: 'b', value }
  expect(encodeHeaders([{ name: 'a', value }, other]).headerList).toEqual([])
  expect(encodeHeaders([other, other]).headerList).toEqual([other, other])
})

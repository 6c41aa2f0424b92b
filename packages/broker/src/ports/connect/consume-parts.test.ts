import { create, fromBinary } from '@bufbuild/protobuf'
import { ConsumeEventSchema, ConsumeResponseSchema, ReadRecordSchema } from '@millrace/proto'
import { ByteSink } from '@millrace/record'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { consumeResponseParts } from './consume-parts.ts'

const u32 = fc.nat(0xffffffff)
const u64 = fc.bigInt({ min: 0n, max: 2n ** 53n - 1n })
const bytes = fc.uint8Array({ maxLength: 300, size: 'max' })
const text = fc.string({ unit: 'grapheme', maxLength: 40, size: 'max' })

const time = fc.oneof(u64, u64, fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))

const PLAIN = { offset: u64, timestamp: time, createTime: time, key: bytes, value: bytes, contentType: text }
const RARE = {
  headers: fc.dictionary(fc.constantFrom('a', 'b'), bytes, { noNullPrototype: true }),
  headerList: fc.array(fc.record({ name: text, value: bytes }, { noNullPrototype: true }), { maxLength: 2 }),
  scheduledFor: u64,
  isControl: fc.boolean(),
  id: text,
  partOf: fc.record({ topic: text, id: text }, { noNullPrototype: true }),
}

const optional = (fields: Record<string, fc.Arbitrary<unknown>>): fc.Arbitrary<object> =>
  fc.record(fields, { requiredKeys: [], noNullPrototype: true })
/** Each rare field occurs alone, so that no other one hides its loss. */
const records = fc.oneof(
  optional(PLAIN),
  ...Object.entries(RARE).map(([name, all]) => optional({ ...PLAIN, [name]: all })),
)

test('the generated records have all fields of the schema', () => {
  expect(Object.keys({ ...PLAIN, ...RARE }).sort()).toEqual(Object.keys(ReadRecordSchema.field).sort())
})

test('a ConsumeResponse is read as it was, with the frames of each hand-out by reference', async () => {
  const handOuts = { fence: u64, frames: bytes, records: fc.array(records, { maxLength: 6 }), more: fc.boolean() }
  const events = fc.array(fc.record({ partition: u32, ...handOuts }), { maxLength: 4 })
  await fc.assert(
    fc.property(events, u64, fc.option(u32, { nil: undefined }), (list, pong, withdrawn) => {
      const response = create(ConsumeResponseSchema, {
        events: list.map(({ partition, fence, ...rest }) => {
          const handedOut = { case: 'handedOut', value: { fence, locks: [7] as number[], ...rest } } as const
          const ended = { case: 'ended', value: { fence } } as const
          return create(ConsumeEventSchema, { partition, term: 3n, event: partition % 3 === 0 ? ended : handedOut })
        }),
        pong,
        ...(withdrawn !== undefined && { withdrawn }),
      })
      const parts = consumeResponseParts(response)
      expect(fromBinary(ConsumeResponseSchema, Uint8Array.from(Buffer.concat(parts)))).toEqual(response)
      for (const { event } of response.events)
        if (event.case === 'handedOut' && event.value.frames.length > 0) expect(parts).toContain(event.value.frames)
    }),
  )
})

test('encoded records retain only their own bytes', () => {
  const earlier = new ByteSink()
  earlier.zeros(2_000_000)
  earlier.clear()
  const value = { records: Array.from({ length: 200 }, () => ({ headers: { trace: new Uint8Array(200) } })) }
  const part = consumeResponseParts(
    create(ConsumeResponseSchema, { events: [{ event: { case: 'handedOut', value } }] }),
  ).at(-1)!
  expect(part.length).toBeGreaterThan(40_000)
  expect(part.buffer.byteLength).toBe(part.length)
})

import { create, equals, toBinary, toJsonString } from '@bufbuild/protobuf'
import {
  AppendRequestSchema,
  ConsumeRequestSchema,
  SearchRecordsRequestSchema,
  StreamLeaderService,
} from '@millrace/proto'
import { expect, test } from 'vitest'
import { HeldBytes } from '../../access/held-bytes.ts'
import { checkFields } from '../../calls/check-fields.ts'
import { LIST_LIMITS, listsIn, rowOf } from '../../calls/request-limits.ts'
import { METHODS } from '../../testing/large-requests.ts'
import { RequestDecoder } from './request-decoder.ts'

test('every list of every request has a limit, and every limit a list', () => {
  const lists = new Set([...METHODS, ...StreamLeaderService.methods].flatMap(({ input }) => listsIn(input).map(rowOf)))
  expect([...lists].toSorted()).toEqual(Object.keys(LIST_LIMITS).toSorted())
})

test('long texts are refused by name, or cut where they only describe something', () => {
  const long = 'x'.repeat(5_000)
  const search = (fields: object) => () =>
    checkFields(SearchRecordsRequestSchema, create(SearchRecordsRequestSchema, fields))
  expect(search({ terms: [long] })).toThrow('terms: 5000 is above the limit of 4096 characters')
  expect(search({ topic: long })).toThrow(expect.objectContaining({ code: 'INVALID_NAME' }))
  const settled = create(ConsumeRequestSchema, { settlements: [{ error: long }] })
  checkFields(ConsumeRequestSchema, settled)
  expect(settled.settlements[0]!.error).toHaveLength(4_096)
})

const records = Array.from({ length: 3_000 }, (_, n) => ({
  value: new Uint8Array(n === 7 ? 20_000 : 3).fill(n),
  headers: { n: Uint8Array.of(n) },
  headerList: [{ name: `n${n}` }],
}))
const APPEND = create(AppendRequestSchema, {
  topic: 'orders',
  body: { case: 'records', value: { records } },
  topicId: 7n,
})

test.each(['binary', 'json'] as const)(
  '%s: a large request is decoded whole, and counts until it is released',
  async encoding => {
    const budget = new HeldBytes(100_000_000)
    const decoder = new RequestDecoder(AppendRequestSchema, { held: budget.of('shop') }, new AbortController().signal)
    const bytes =
      encoding === 'json'
        ? Buffer.from(toJsonString(AppendRequestSchema, APPEND))
        : toBinary(AppendRequestSchema, APPEND)
    expect(equals(AppendRequestSchema, await decoder[encoding](bytes), APPEND)).toBe(true)
    expect(budget.bytes).toBeGreaterThan(10 * bytes.length)
    decoder.release()
    expect(budget.bytes).toBe(0)
  },
)

test('a message that hides fields behind a wrong wire type is refused before it is decoded', () => {
  const access = { held: new HeldBytes(1_000).of('shop') }
  const decoder = new RequestDecoder(SearchRecordsRequestSchema, access, AbortSignal.abort())
  // The number `topic_id` as bytes: protobuf-es would take their length for it, and their content for a range.
  expect(() => decoder.binary(Uint8Array.of(0x12, 2, 0x1a, 0))).toThrow('topic_id has wire type 2')
})

import { create, toBinary } from '@bufbuild/protobuf'
import { HandedOutSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { handedOutBytes } from './handed-out.ts'

const BYTES = new Uint8Array(10_000)
const TEXT = 'x'.repeat(10_000)

test.each([
  { key: BYTES },
  { value: BYTES },
  { contentType: TEXT },
  { headers: { name: BYTES } },
  { headerList: [{ name: TEXT, value: BYTES }] },
  { id: TEXT },
  { partOf: { topic: TEXT, id: TEXT } },
])('the estimated memory of a hand-out covers its frames and the large field of record %#', record => {
  const part = create(HandedOutSchema, { frames: BYTES, records: [record, record] })
  const { length } = toBinary(HandedOutSchema, part)
  expect(handedOutBytes(part)).toBeGreaterThan(length)
  expect(handedOutBytes(part)).toBeLessThan(length + 1_000)
})

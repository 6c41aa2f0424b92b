import { create, type DescMessage, fromBinary, type Message, toBinary, toJsonString } from '@bufbuild/protobuf'
import { GetRecordsResponseSchema, ListTopicsResponseSchema, ReadResponseSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { encodeSliced, isLarge, JSON_OPTIONS } from './encode-sliced.ts'

const bytes = (length: number): Uint8Array => Uint8Array.from({ length }, (_, at) => at % 251)
const record = {
  offset: 7n,
  key: bytes(0),
  value: bytes(20_001),
  headers: { 'a"': bytes(20_000), b: bytes(1) },
  headerList: [{ name: 'ä', isNull: true }],
}
const partitions = Array.from({ length: 300 }, (_, partition) => ({ partition, nodes: [1, 2], haltReason: '' }))

test.each<[string, DescMessage, Message]>([
  [
    'records',
    GetRecordsResponseSchema,
    create(GetRecordsResponseSchema, { records: [{ record }, {}], lines: ['', '"'] }),
  ],
  [
    'a oneof',
    ReadResponseSchema,
    create(ReadResponseSchema, { event: { case: 'records', value: { records: [record] } } }),
  ],
  ['lists', ListTopicsResponseSchema, create(ListTopicsResponseSchema, { topics: [{ partitions, config: {} }, {}] })],
])('%s: the encoding is that of protobuf-es', async (_name, type, message) => {
  expect(isLarge(message)).toBe(true)
  const json = await encodeSliced(type, message, 'json')
  expect(Buffer.concat(json.all()).toString()).toBe(toJsonString(type, message, JSON_OPTIONS))
  const binary = await encodeSliced(type, message, 'binary')
  const again = toBinary(type, fromBinary(type, Buffer.concat(binary.all())))
  expect(Buffer.compare(again, toBinary(type, message))).toBe(0)
  expect(binary.bytes).toBe(again.length)
})

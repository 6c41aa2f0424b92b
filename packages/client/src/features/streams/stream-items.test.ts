import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { bytes, type Codec, text } from '../../base/codec.ts'
import { json } from '../../base/json-codec.ts'
import { positionOf, StreamItems } from './stream-items.ts'

const utf8 = new TextEncoder()
const itemsFrom = <T>(codec: Codec<T>, from = '-1') =>
  new StreamItems({ topic: 't', stream: 's' }, codec, positionOf(from))
const chunk = (data: string | Uint8Array, offset: string, isPacked = false) => ({
  data: typeof data === 'string' ? utf8.encode(data) : data,
  offset,
  timestamp: 5n,
  isPacked,
})

test('a packed chunk becomes its messages, and a read goes on behind each of them', async () => {
  const messages = fc.array(fc.oneof(fc.jsonValue(), fc.constantFrom('\\', '",[', '\\"}')), {
    minLength: 1,
    maxLength: 12,
  })
  await fc.assert(
    fc.property(messages, fc.constantFrom(0, 1), (values, indent) => {
      const packed = chunk(JSON.stringify(values, null, indent), '02', true)
      const items = [...itemsFrom(json(), '01').of(packed)]
      expect(JSON.stringify(items.map(({ value }) => value))).toBe(JSON.stringify(values))
      const offsets = ['01', ...items.map(({ offset }) => offset)]
      expect([...new Set(offsets)].toSorted()).toEqual(offsets)
      expect(offsets.at(-1)).toBe('02')
      for (const [i, { offset }] of items.slice(0, -1).entries())
        expect([...itemsFrom(json(), offset).of(packed)]).toEqual(items.slice(i + 1))
    }),
  )
})

test('only the first chunk of a read loses messages that were seen before', () => {
  const items = itemsFrom(json(), '01~0000001')
  const all = [...items.of(chunk('[1,2]', '02', true)), ...items.of(chunk('[3,4]', '03', true))]
  expect(all.map(({ value, offset }) => [value, offset])).toEqual([
    [2, '02'],
    [3, '02~0000001'],
    [4, '03'],
  ])
})

test('a codec gets packed messages as they were sent', () => {
  const items = [...itemsFrom(text).of(chunk('[12345678901234567890,{"a":1.0}]', '02', true))]
  expect(items.map(({ value }) => value)).toEqual(['12345678901234567890', '{"a":1.0}'])
})

test('text that is cut anywhere comes whole, with offsets between characters', { tags: ['slow'] }, async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.iterator(fc.integer({ min: 1, max: 5 })), (whole, sizes) => {
      const data = utf8.encode(whole)
      const items = itemsFrom(text)
      let seen = ''
      for (let at = 0; at < data.length; ) {
        const part = data.subarray(at, at + (sizes.next().value ?? 1))
        at += part.length
        for (const { value, offset } of items.of(chunk(part, String(at)))) {
          seen += value
          expect(utf8.encode(seen)).toHaveLength(Number(offset))
        }
      }
      items.end()
      expect(seen).toBe(whole)
    }),
  )
})

test('a stream that ends inside a character cannot be decoded as text, but as bytes', () => {
  const half = chunk(Uint8Array.of(0x61, 0xc3), '01')
  const items = itemsFrom(text)
  expect([...items.of(half)]).toEqual([])
  expect(() => items.end()).toThrow(expect.objectContaining({ code: 'UNDECODABLE' }))
  expect([...itemsFrom(bytes).of(half)]).toEqual([{ value: half.data, offset: '01', timestamp: 5 }])
})

import { LIMITS } from '@millrace/record'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { dataOf, jsonArray, jsonMessages } from './stream-body.ts'

const messagesOf = (json: string) => jsonMessages(Buffer.from(json)).map(bytes => Buffer.from(bytes).toString())

test.each([
  ['[]', []],
  ['[ \n]', []],
  ['\ufeff [1]\r\n', ['1']],
  ['[[]]', ['[]']],
  ['"[a,b]"', ['"[a,b]"']],
  ['[1e400, 9007199254740993 ,{"a": [1, 2]}]', ['1e400', '9007199254740993', '{"a": [1, 2]}']],
  ['["\\\\", "\\",]"]', ['"\\\\"', '"\\",]"']],
])('the messages of %j keep their bytes', (json, messages) => {
  expect(messagesOf(json)).toEqual(messages)
})

test('any array is cut into its items, and put together again', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.nat(2), async (items, indent) => {
      const array = jsonArray(jsonMessages(Buffer.from(JSON.stringify(items, null, indent))))
      expect(JSON.stringify(JSON.parse(Buffer.from(array).toString()))).toBe(JSON.stringify(items))
    }),
  )
})

test.each([' ', '[1,]', '1 2', '{"a"', '\ufeff\ufeff1'])('%j is refused', json => {
  expect(() => messagesOf(json)).toThrow('not JSON')
})

test('JSON in another encoding is refused with its cause', () => {
  expect(() => jsonMessages(Buffer.from('"grün"', 'latin1'))).toThrow('not UTF-8')
})

test('messages that are too many for single records are packed into arrays', () => {
  const items = Array.from({ length: 200_000 }, (_, i) => i)
  const { values, isPacked } = dataOf('a', 'Application/JSON; charset=utf-8', Buffer.from(JSON.stringify(items)))
  expect({ isPacked, records: values.length }).toEqual({ isPacked: true, records: 2 })
  expect(values.flatMap(value => JSON.parse(Buffer.from(value).toString())).join()).toBe(items.join())
})

test('the largest message is packed alone, without the blanks around it', () => {
  const largest = 'x'.repeat(LIMITS.streamMessageBytesMax - 2)
  const items = [1, largest, ...Array.from({ length: 20_000 }, () => 2)]
  const { values } = dataOf('a', 'application/json', Buffer.from(JSON.stringify(items, null, 1)))
  expect(values.map(value => JSON.parse(Buffer.from(value).toString()).length)).toEqual([1, 1, 20_000])
  expect(values[1]!.length).toBe(LIMITS.streamMessageBytesMax + 2)
})

test('a long text is cut between characters', () => {
  for (const prefix of ['', 'a', 'ab', 'abc']) {
    const text = prefix + '😀'.repeat(LIMITS.recordBytesMax / 4)
    const { values } = dataOf('a', 'text/plain', Buffer.from(text))
    expect(values).toHaveLength(2)
    expect(values.map(value => Buffer.from(value).toString()).join('') === text).toBe(true)
  }
})

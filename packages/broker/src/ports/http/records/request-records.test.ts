import { MillraceError } from '@millrace/record'
import { describe, expect, test } from 'vitest'

import { atOnce } from '../../../testing/at-once.ts'
import { booleanParameter, decodeSegment, numberParameter, parseQuery, splitUrl } from '../query.ts'
import { type RequestRecords, requestRecords as steps } from './request-records.ts'

function requestRecords(...args: Parameters<typeof steps>): RequestRecords {
  return atOnce(steps(...args))
}

function parse(type: string | undefined, body: string): unknown {
  const { records, many } = requestRecords(type, new TextEncoder().encode(body), null, 1)
  return {
    many,
    values: records.map(({ value }) => new TextDecoder().decode(value as Uint8Array)),
    types: [...new Set(records.map(({ contentType }) => contentType))],
  }
}

function codeOf(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    if (error instanceof MillraceError) return error.code
    throw error
  }
  return 'none'
}

describe('bodies', () => {
  test.each([
    [undefined, 'a\nb', { many: false, values: ['a\nb'], types: [''] }],
    ['application/octet-stream', 'a\n', { many: false, values: ['a\n'], types: [''] }],
    ['application/x-www-form-urlencoded', 'a=1&b=%20', { many: false, values: ['a=1&b=%20'], types: [''] }],
    ['application/x-www-form-urlencoded', '', { many: false, values: [''], types: [''] }],
    ['image/PNG', 'x', { many: false, values: ['x'], types: ['image/png'] }],
    [
      'application/json; charset=utf-8',
      ' {"a":1}\n',
      { many: false, values: [' {"a":1}\n'], types: ['application/json'] },
    ],
    ['text/plain', 'a', { many: true, values: ['a'], types: ['text/plain'] }],
    ['text/plain', 'a\r\n\nb\n', { many: true, values: ['a', '', 'b'], types: ['text/plain'] }],
    ['text/plain', '\n', { many: true, values: [''], types: ['text/plain'] }],
    ['application/x-ndjson', '1\n \n"a"\r\n', { many: true, values: ['1', '"a"'], types: ['application/json'] }],
  ])('%s %j', (type, body, expected) => {
    expect(parse(type, body)).toEqual(expected)
  })

  test('invalid bodies are refused by their content type', () => {
    expect(codeOf(() => parse('application/json', '{'))).toBe('INVALID_ARGUMENT')
    expect(codeOf(() => parse('application/json', ''))).toBe('INVALID_ARGUMENT')
    expect(codeOf(() => parse('text/plain', ''))).toBe('INVALID_ARGUMENT')
    expect(codeOf(() => parse('application/x-ndjson', '\n\n'))).toBe('INVALID_ARGUMENT')
    expect(codeOf(() => parse('multipart/form-data; boundary=x', 'x'))).toBe('INVALID_ARGUMENT')
    const invalid = new Uint8Array([0x22, 0xff, 0x22])
    expect(codeOf(() => requestRecords('application/json', invalid, null, 1))).toBe('INVALID_ARGUMENT')
  })
})

describe('text in common encodings', () => {
  const values = (type: string, body: Uint8Array): string[] =>
    requestRecords(type, body, null, 1).records.map(({ value }) => Buffer.from(value as Uint8Array).toString())
  const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')
  const latin1 = (text: string) => Buffer.from(text, 'latin1')

  test.each([
    ['text/plain', Buffer.from('\ufeffcafé\r\nb\r\n'), ['café', 'b']],
    ['text/plain; charset=utf-8', utf16('café\r\nb\r\n'), ['café', 'b']],
    ['text/plain', Buffer.from('a\rb\r'), ['a', 'b']],
    ['text/plain; charset="ISO-8859-1"', latin1('café\n'), ['café']],
    ['text/plain; charset=ISO-8859-1', Buffer.from('café\n'), ['café']],
    ['text/plain; charset=unheard-of', Buffer.from('café\n'), ['café']],
    ['application/x-ndjson', utf16('{"a":"é"}\n{}'), ['{"a":"é"}', '{}']],
    [
      'application/x-ndjson',
      Buffer.from('[\n  {"id": 12345678901234567890},\n  2\n]'),
      ['{"id": 12345678901234567890}', '2'],
    ],
    ['application/json', Buffer.from('\ufeff{"a":1}'), ['{"a":1}']],
    ['application/json', utf16('{\n"a":1}'), ['{\n"a":1}']],
    ['application/json; charset=windows-1252', latin1('"é"'), ['"é"']],
  ])('%s %j', (type, body, expected) => {
    expect(values(type, body)).toEqual(expected)
  })

  test('bodies of other content types are not converted', () => {
    expect(requestRecords('text/csv', utf16('a'), null, 1).records[0]!.value).toEqual(utf16('a'))
  })

  test('JSON in another encoding is refused with the likely encoding and advice', () => {
    const message =
      'line 2: is not UTF-8 but probably windows-1252, which reads "café"; send UTF-8, or add charset=windows-1252'
    expect(() => values('application/x-ndjson', latin1('1\n"café"\n'))).toThrow(message)
    expect(() => values('application/json', latin1('"café"'))).toThrow('body: is not UTF-8 but probably windows-1252')
    expect(() => values('text/plain', Buffer.from('a\nb', 'utf16le'))).toThrow('charset=utf-16le')
    expect(() => values('text/plain; charset=cp437', latin1('é'))).toThrow('charset cp437 is not known')
    expect(() => values('application/x-ndjson', Buffer.from('[\n1,\n2'))).toThrow('item 2: is not complete')
  })
})

describe('queries', () => {
  test('are parsed strictly', () => {
    expect(splitUrl('/a?b=c?d')).toEqual({ path: '/a', query: 'b=c?d' })
    expect(parseQuery('key=a+b%26&live', ['key', 'live'])).toEqual({ key: 'a b&', live: '' })
    expect(codeOf(() => parseQuery('key=%ff', ['key']))).toBe('INVALID_ARGUMENT')
    expect(codeOf(() => parseQuery('a=1&a=2', ['a']))).toBe('INVALID_ARGUMENT')
    expect(codeOf(() => parseQuery('__proto__=1', ['a']))).toBe('INVALID_ARGUMENT')
    expect(codeOf(() => decodeSegment('%e0%a4'))).toBe('INVALID_NAME')
  })

  test('numbers and booleans must be valid', () => {
    expect(numberParameter({ n: '12' }, 'n')).toBe(12)
    expect(numberParameter({}, 'n')).toBeUndefined()
    expect(['20000', '20s'].map(waitMs => numberParameter({ waitMs }, 'waitMs'))).toEqual([20_000, 20_000])
    for (const n of ['-1', '1.5', '', '9007199254740993', 'x']) {
      expect(codeOf(() => numberParameter({ n }, 'n'))).toBe('INVALID_ARGUMENT')
    }
    expect([{}, { live: 'true' }, { live: '' }, { live: '0' }].map(query => booleanParameter(query, 'live'))).toEqual([
      false,
      true,
      true,
      false,
    ])
    expect(codeOf(() => booleanParameter({ live: 'maybe' }, 'live'))).toBe('INVALID_ARGUMENT')
  })
})

import { expect, test, vi } from 'vitest'
import { atOnce } from '../../testing/at-once.ts'
import { type MatchedRecord, matchAll, parseTerms } from './record-match.ts'

const bytes = (text: string) => new TextEncoder().encode(text)
const record = (value: string | null, key = 'c-42', header = 'shop-web'): MatchedRecord => ({
  key: () => bytes(key),
  value: () => (value === null ? null : bytes(value)),
  headers: () => [{ name: 'source', value: bytes(header) }],
})
const find = (value: string | null, ...terms: string[]) => atOnce(matchAll(parseTerms(terms), record(value)))

test('text is found in any case, and the place is that of the bytes', () => {
  expect(find('ship it EXPRESS', 'express')).toBe(8)
  expect(find('Grüße und Ähren', 'ährEN')).toBe(12)
  expect(find('a.b', 'a.b')).toBe(0)
  expect(find('axb', 'a.b')).toBeUndefined()
  expect(find('(a|b)*[c]{2}^$?\\', '(a|b)*[c]{2}^$?\\')).toBe(0)
})

test('text is found in keys and headers, too', () => {
  for (const term of ['C-42', 'SHOP', 'source']) expect(find('x', term)).toBe(0)
  expect(find(null, 'c-42')).toBe(0)
  expect(find(null, 'x')).toBeUndefined()
})

const ORDER =
  '{"total":120,"to":{"city":"Ulm"},"items":[{"n":1},{"n":5}],"tags":["new","red"],"paid":true,"note":"a = b"}'

test.each([
  'total > 100',
  'total >= 120',
  'total = 120',
  'total != 7',
  'total < 1e3',
  'to.city = Ulm',
  'to.city = "Ulm"',
  'items.n > 4',
  'tags = red',
  'paid = true',
  'note = a = b',
  'total>100',
  'total>=120',
  'total <121',
  'total== 120',
  'total!=7',
  'to.city=Ulm',
])('%s matches', term => {
  expect(find(ORDER, term)).toBe(0)
})

test.each([
  'total > 120',
  'total <= 7',
  'to = Ulm',
  'to.zip != 1',
  'items.n > 5',
  'tags = blue',
  'toString != x',
  'total>120',
  'total>=121',
])('%s does not match', term => {
  expect(find(ORDER, term)).toBeUndefined()
})

test('a value that is no JSON has no fields, and all terms have to match', () => {
  expect(find('total > 100', 'total > 100')).toBeUndefined()
  expect(find(ORDER, 'total > 100', 'ulm')).toBe(0)
  expect(find(ORDER, 'ulm', 'total > 100')).toBe(ORDER.indexOf('Ulm'))
  expect(find(ORDER, 'ulm', 'total > 200')).toBeUndefined()
  expect(find('anything')).toBe(0)
})

test('a comparison without spaces is also found as text', () => {
  expect(find('GET /?token=abc', 'token=abc')).toBe(6)
  expect(find('{"html":"a<b>c"}', 'a<b>')).toBe(9)
})

test('a value is parsed once for all terms, and a long list is looked through in steps', () => {
  using parse = vi.spyOn(JSON, 'parse')
  expect(find(ORDER, 'total > 100', 'paid = true', 'tags = red')).toBe(0)
  expect(parse).toHaveBeenCalledTimes(1)
  const long = record(JSON.stringify({ n: Array.from({ length: 10_000 }, (_, i) => i) }))
  expect([...matchAll(parseTerms(['n = -1']), long)].length).toBeGreaterThan(10)
})

test('a field is found in lists that are nested deeper than the stack', () => {
  expect(find(`{"n":${'['.repeat(50_000)}7${']'.repeat(50_000)}}`, 'n = 7')).toBe(0)
})

test('a word is found behind beginnings of itself, and letters with odd lower cases keep their places', () => {
  expect(find('abababcab', 'ababcab')).toBe(2)
  expect(find(`${'a'.repeat(5_000)}b`, `${'a'.repeat(4_000)}b`)).toBe(1_000)
  expect(find('a'.repeat(5_000), `${'a'.repeat(4_000)}b`)).toBeUndefined()
  expect(find('İİ ΟΔΟΣ', 'οδοσ')).toBe(5)
})

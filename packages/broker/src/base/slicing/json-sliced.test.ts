import { expect, test } from 'vitest'
import { atOnce } from '../../testing/at-once.ts'
import { countJsonValues, parseJsonSliced, quoteMembers } from './json-sliced.ts'

const LONG = 'x'.repeat(20_000)
const ITEMS = Array.from({ length: 3_000 }, (_, n) => ({ n, text: 'a,"]}\\', list: [n, {}] }))
const parse = (text: string): unknown => atOnce(parseJsonSliced(text))

test.each<[string, unknown]>([
  ['a list', ITEMS],
  ['lists in objects', { a: 1, b: { 'c":': ITEMS, d: [ITEMS, 7, ITEMS] }, e: null }],
  ['long texts', { [LONG]: [LONG, `${LONG}\\`, ''], ['__proto__']: LONG }],
  ['a text alone', LONG],
])('%s: the result is that of JSON.parse', (_name, value) => {
  for (const text of [JSON.stringify(value), ` ${JSON.stringify(value, null, 2)}\n`])
    expect(JSON.stringify(parse(text))).toBe(JSON.stringify(value))
})

test.each(['[L,]', '[,L]', '[L,,L]', '[L L]', '[L}', '[L', '[L]]', '{"a"L}', '{a:L}', '{"a":L,}', '[L,"]', '{L}'])(
  '%s is refused where L is long',
  pattern => {
    expect(() => parse(pattern.replaceAll('L', `"${LONG}"`))).toThrow(SyntaxError)
  },
)

test('a long list takes many steps, and its values are counted without parsing', () => {
  const text = JSON.stringify(ITEMS)
  expect([...parseJsonSliced(text)].length).toBeGreaterThan(5)
  expect(atOnce(countJsonValues(text))).toBe(1 + ITEMS.length * 6)
})

test.each([
  ['[{"value":12345678901234567890}]', [{ value: '12345678901234567890' }]],
  ['[{ "value" :\n{"value": [1.0, "],}\\""]} , "b":1}]', [{ value: '{"value": [1.0, "],}\\""]}', b: 1 }]],
  ['[{"v\\u0061lue":"a"},{"value":null}]', [{ value: '"a"' }, { value: 'null' }]],
  ['[{"a":"value","b":{"value":1},"c":"\\"value\\":"}]', [{ a: 'value', b: { value: 1 }, c: '"value":' }]],
  ['{"value":1}', { value: 1 }],
])('of %s, the members "value" at depth 2 stay as they were written', (text, expected) => {
  expect(parse(atOnce(quoteMembers(text, 'value', 2)))).toEqual(expected)
})

test.each(['[{"value":1', '[{"value":[1}]', '[{"value":"1}]', '[{value:1}]', '[{"value":1]]'])(
  '%s is no JSON after its members were quoted',
  text => {
    expect(() => parse(atOnce(quoteMembers(text, 'value', 2)))).toThrow(SyntaxError)
  },
)

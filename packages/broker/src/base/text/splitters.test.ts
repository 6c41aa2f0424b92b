import { describe, expect, test } from 'vitest'
import { JsonSplitter } from './json-splitter.ts'
import { LineSplitter, type Splitter } from './line-splitter.ts'

const LIMIT = { recordBytesMax: 40 }

/** The records of a text that arrives in chunks of this size. */
function split(splitter: Splitter, text: string, pieceBytes: number): string[] {
  const bytes = Buffer.from(text)
  const records: Buffer[] = []
  for (let i = 0; i < bytes.length; i += pieceBytes) splitter.push(bytes.subarray(i, i + pieceBytes), records)
  splitter.end(records)
  return records.map(String)
}

describe.each([1, 2, 3, 1000])('in chunks of %d bytes', pieceBytes => {
  test.each([
    ['LF', 'a\n\nb', ['a', '', 'b']],
    ['CRLF', 'a\r\n\r\nb\r\n', ['a', '', 'b']],
    ['CR on old Macs', 'a\r\rb\r', ['a', '', 'b']],
    ['CR on old Macs, more than a record', `${'line\r'.repeat(20)}end`, [...Array(20).fill('line'), 'end']],
    ['a CR inside of a line', '10 %\r20 %\ndone\r', ['10 %\r20 %', 'done\r']],
    ['marks of files that were joined', '\ufeffa\n\ufeffb\n', ['a', 'b']],
  ])('lines end with %s', (_name, text, lines) => {
    expect(split(new LineSplitter(LIMIT), text, pieceBytes)).toEqual(lines)
  })

  test('a line may not be longer than a record', () => {
    const full = 'x'.repeat(LIMIT.recordBytesMax)
    expect(split(new LineSplitter(LIMIT), `${full}\r\n${full}\n`, pieceBytes)).toEqual([full, full])
    for (const text of [`${full}x`, `${full}x\n`, `a\n${full}x\r\n`])
      expect(() => split(new LineSplitter(LIMIT), text, pieceBytes)).toThrow('is larger than 40 bytes')
  })

  test.each([
    ['a value on each line', '{"a":1}\n[1,2]\n"b"\n', ['{"a":1}', '[1,2]', '"b"']],
    ['an array on its only line', '[{"a":1},{"a":2}]', ['[{"a":1},{"a":2}]']],
    ['lines that are not JSON', 'a,b\n[x\n', ['a,b', '[x']],
    [
      'an array over several lines',
      '\n[\n  {"a": 12345678901234567890},\r\n  {"a": "1, [2]"}\n]\n',
      ['{"a": 12345678901234567890}', '{"a": "1, [2]"}'],
    ],
    [
      'an array that begins on its first line',
      '[1, "\\"é]",\n null, [3,\n 4], {}]',
      ['1', '"\\"é]"', 'null', '[3,4]', '{}'],
    ],
    ['an empty array', '[\n]\n', []],
    ['an object over several lines', '{\n  "a": [\n    1,\n    2\n  ]\n}\n', ['{"a": [1,2]}']],
    ['objects over several lines', '{\n"a": 1\n}\n{\n"a": 2\n}', ['{"a": 1}', '{"a": 2}']],
  ])('JSON: %s', (_name, text, records) => {
    expect(split(new JsonSplitter({ recordBytesMax: 100 }), text, pieceBytes)).toEqual(records)
  })

  test('JSON: the items of an array on one line, if requested', () => {
    const long = `[${Array.from({ length: 50 }, (_, i) => `{"id":${i}}`).join()}]`
    expect(split(new JsonSplitter({ ...LIMIT, items: true }), long, pieceBytes)).toHaveLength(50)
  })

  test.each([
    ['{"a":1\n{"a":2}\n{"a":3}\n', 1, 'a comma or a bracket is missing'],
    ['[\n1,\n2\n', 2, 'a closing bracket is missing'],
    ['[\n1,\n,2]', 2, 'a value is missing before ","'],
    ['[\n1,\n]', 2, 'a value is missing before "]"'],
    ['[\n1}', 1, 'closes another bracket'],
    ['[\n"a\nb"]', 1, 'line break'],
    ['[\n1\n]\n2', 2, 'neither an object nor an array'],
    [`[\n1,\n"${'x'.repeat(50)}"]`, 2, 'is larger than 40 bytes'],
  ])('invalid JSON is refused with the number of its record: %j', (text, record, message) => {
    const refused = expect.objectContaining({ record, message: expect.stringContaining(message) })
    expect(() => split(new JsonSplitter(LIMIT), text, pieceBytes)).toThrow(refused)
  })
})

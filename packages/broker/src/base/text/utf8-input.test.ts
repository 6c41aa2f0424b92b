import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { likelyEncoding } from './likely-encoding.ts'
import { encodingNamed, Utf8Input, type Utf8InputOptions } from './utf8-input.ts'
import { decodeWindows1252 } from './windows-1252.ts'

const TEXT = 'é日😀\r\nx'
const UTF_16LE = Buffer.from(TEXT, 'utf16le')
const UTF_16BE = Buffer.from(UTF_16LE).swap16()

/** Converts bytes that arrive in chunks of this size. */
function converted(bytes: readonly number[] | Uint8Array, pieceBytes: number, options?: Utf8InputOptions): Buffer {
  const input = new Utf8Input(options)
  const pieces: Uint8Array[] = []
  for (let i = 0; i < bytes.length; i += pieceBytes)
    pieces.push(input.push(Buffer.from(bytes.slice(i, i + pieceBytes))))
  return Buffer.concat([...pieces, input.end()])
}

describe.each([1, 2, 3, 100])('in chunks of %d bytes', pieceBytes => {
  test.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with its mark', Buffer.from(`\ufeff${TEXT}`)],
    ['UTF-16LE with its mark', [0xff, 0xfe, ...UTF_16LE]],
    ['UTF-16BE with its mark', [0xfe, 0xff, ...UTF_16BE]],
  ])('%s becomes UTF-8', (_name, bytes) => {
    expect(converted(bytes, pieceBytes).toString()).toBe(TEXT)
  })

  test('converts from a named encoding, unless the mark has another one', () => {
    expect(converted(UTF_16BE, pieceBytes, { encoding: 'utf-16be' }).toString()).toBe(TEXT)
    expect(converted([0x82, 0xb1, 0x82, 0xf1], pieceBytes, { encoding: 'shift_jis' }).toString()).toBe('こん')
    expect(converted([0xfe, 0xff, ...UTF_16BE], pieceBytes, { encoding: 'windows-1252' }).toString()).toBe(TEXT)
  })

  test('does not change binary data', () => {
    for (const bytes of [[0x80, 0xff], [0xef, 0xbb], [0xff], [0, 1, 2], []])
      expect([...converted(bytes, pieceBytes)]).toEqual(bytes)
    const likeUtf16 = [0xff, 0xfe, 0x80, 0x0a]
    expect([...converted(likeUtf16, pieceBytes, { encoding: 'utf-8' })]).toEqual(likeUtf16)
  })
})

test('refuses text that cannot be converted', () => {
  expect(() => converted([0xff, 0xfe, 0x61], 100)).toThrow('is not utf-16le, or not all of it')
  expect(() => converted([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0], 100)).toThrow('is UTF-32')
})

test('refuses UTF-16 without a mark, unless the text may have NUL bytes', () => {
  expect(() => converted(Buffer.from('line\n', 'utf16le'), 100)).toThrow(
    expect.objectContaining({ encoding: 'utf-16le' }),
  )
  expect(() => converted(Buffer.from('line\n', 'utf16le').swap16(), 100)).toThrow(
    expect.objectContaining({ encoding: 'utf-16be' }),
  )
  const fields = Buffer.from('a\0b\0c\0d\0')
  expect(converted(fields, 100, { hasNuls: true })).toEqual(fields)
})

test('refuses compressed files, unless the caller names an encoding', () => {
  const compressed = gzipSync('line\n')
  expect(() => converted(compressed, 100)).toThrow('is not text but compressed (gzip)')
  expect(converted(compressed, 100, { encoding: 'utf-8' })).toEqual(compressed)
})

test('encodings have many names', () => {
  expect(['latin1', 'CP1252', 'utf8', 'UTF-16', 'sjis', 'cp437'].map(encodingNamed)).toEqual([
    'windows-1252',
    'windows-1252',
    'utf-8',
    'utf-16le',
    'shift_jis',
    undefined,
  ])
})

test('decodes windows-1252 as in the standard', () => {
  const special = Buffer.from(Array.from({ length: 32 }, (_, i) => 0x80 + i))
  expect(decodeWindows1252(special)).toBe(
    '\u20ac\x81\u201a\u0192\u201e\u2026\u2020\u2021\u02c6\u2030\u0160\u2039\u0152\x8d\u017d\x8f' +
      '\x90\u2018\u2019\u201c\u201d\u2022\u2013\u2014\u02dc\u2122\u0161\u203a\u0153\x9d\u017e\u0178',
  )
})

test.each([
  ['636166e920936f6ce994', 'windows-1252', 'café'],
  ['c4686e6c69636820677266df', 'windows-1252', 'Ähnlich'],
  ['72e973756de9', 'windows-1252', 'résumé'],
  ['648e6a88207675', 'macintosh', 'déjà'],
  ['cff0e8e2e5f22c20ece8f0', 'windows-1251', 'Привет'],
  ['82b182f182c982bf82cd90a28a45', 'shift_jis', 'こんにちは世界'],
  ['a4b3a4f3a4cba4c1a4cfc0a4b3a6', 'euc-jp', 'こんにちは世界'],
  ['bec8b3e7c7cfbcbcbfe420bfa9b7afbad0', 'euc-kr', '안녕하세요'],
  ['c4e3bac3a3accac0bde7', 'gb18030', '你好，世界'],
  ['c163c5e9a4a4a4e5', 'big5', '繁體中文'],
])('the encoding of %s is probably %s', (hex, name, word) => {
  expect(likelyEncoding(Buffer.from(hex, 'hex'))).toEqual({ name, word })
})

test('an invalid byte in UTF-8 is not taken for another encoding', () => {
  expect(likelyEncoding(Buffer.concat([Buffer.from('café, Zoë'), Buffer.of(0xe9)]))).toBeUndefined()
})

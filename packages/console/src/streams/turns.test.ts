import { expect, test } from 'vitest'
import { base64Of } from '../base/bytes.ts'
import { turnsOf, type ViewedChunk } from './turns.ts'

const JSON_TYPE = 'application/json'

function chunkOf(
  data: string | readonly number[],
  { timeMs = 0, isInherited = false, cutBytes = 0 } = {},
): ViewedChunk {
  const bytes = typeof data === 'string' ? new TextEncoder().encode(data) : Uint8Array.from(data)
  const chunk = { data: base64Of(bytes), offset: '', timestamp: String(timeMs), isPacked: false }
  return { chunk, dataBytes: bytes.length + cutBytes, isInherited }
}

const delta = (type: string, id: string, text: string) => chunkOf(JSON.stringify({ type, id, delta: text }))
const shown = (chunks: readonly ViewedChunk[], type: string, isJoined = true) =>
  turnsOf(chunks, type, isJoined).map(({ kind, text }) => `${kind}: ${text}`)

test('joins the deltas of one part, and leaves other messages as they were sent', () => {
  const chunks = [
    delta('reasoning-delta', 'a', 'Hm.'),
    delta('text-delta', 'a', 'Hel'),
    delta('text-delta', 'a', 'lo'),
    delta('text-delta', 'b', 'Bye'),
    chunkOf('{"total":12345678901234567890}'),
    chunkOf('null'),
    chunkOf('{"type":"text-delta","delta":7}'),
  ]
  expect(shown(chunks, JSON_TYPE)).toEqual([
    'reasoning: Hm.',
    'text: Hello',
    'text: Bye',
    'code: {"total":12345678901234567890}',
    'code: null',
    'code: {"type":"text-delta","delta":7}',
  ])
  expect(shown(chunks, JSON_TYPE, false)[1]).toBe('code: {"type":"text-delta","id":"a","delta":"Hel"}')
})

test('joins text, also a character that lies in two chunks, and shows hidden characters', () => {
  expect(shown([chunkOf([0x47, 0xc3]), chunkOf([0xbc]), chunkOf('\u202e')], 'text/plain')).toEqual(['text: Gü[U+202E]'])
})

test('begins a new turn where a fork goes its own way, and after a pause', () => {
  const chunks = [
    chunkOf('"a"', { isInherited: true }),
    chunkOf('"b"'),
    chunkOf('"c"'),
    chunkOf('"d"', { timeMs: 5_000 }),
  ]
  expect(shown(chunks, JSON_TYPE)).toEqual(['text: a', 'text: bc', 'text: d'])
})

test('says what is cut, and what is binary', () => {
  expect(shown([chunkOf('{"a', { cutBytes: 97 })], JSON_TYPE)).toEqual(['code: {"a … (100 B in all)'])
  expect(shown([chunkOf([0xff, 0x41])], 'image/png')[0]).toMatch(/^code: Binary, 2 B\n000000 {2}ff 41/)
})

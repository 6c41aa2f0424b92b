import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { StreamPage } from '../../../features/streams/streams.ts'
import { parseEvents } from '../../../testing/http-streams.ts'
import { PageEvents } from './page-events.ts'

/** A page whose offsets are numbers of bytes. */
function pageOf(start: number, parts: readonly Uint8Array[], more: Partial<StreamPage> = {}): StreamPage {
  let at = start
  const chunks = parts.map(data => {
    at += data.length
    return { data, isPacked: false, offset: String(at), timestamp: 0 }
  })
  return { id: 1, contentType: '', chunks, offset: String(at), isUpToDate: true, isClosed: false, ...more }
}

function textOf(sent: string): string {
  return parseEvents(sent)
    .flatMap(({ type, data }) => (type === 'data' ? [data] : []))
    .join('')
}

const PIECES = ['a', ' ', '\n', '\r', 'é', '€', '😀', '\ufeff', 'data: ', 'id:', ':']

test('text arrives whole however it is cut, and each id is where the text so far ends', async () => {
  const texts = fc.array(fc.constantFrom(...PIECES), { minLength: 1, size: 'medium' }).map(pieces => pieces.join(''))
  const pageSizes = fc.array(fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 3 }), { minLength: 1 })
  const property = fc.property(texts, pageSizes, (text, sizes) => {
    const bytes = Buffer.from(text)
    const expectedUpTo = (end: number): string => bytes.toString('utf8', 0, end).replace(/\r\n?/g, '\n')
    const events = new PageEvents('text/plain', '1')
    let sent = ''
    for (let at = 0, turn = 0; at < bytes.length; turn++) {
      const start = at
      const parts = sizes[turn % sizes.length]!.map(size => {
        at += size
        return bytes.subarray(at - size, at)
      }).filter(part => part.length > 0)
      sent += events.render(pageOf(start, parts))
      expect(textOf(sent)).toBe(expectedUpTo(Number(parseEvents(sent).at(-1)?.id ?? 0)))
    }
    expect(textOf(sent)).toBe(expectedUpTo(bytes.length))
  })
  await fc.assert(property, { numRuns: 300 })
})

test('a reader is not up to date while a chunk waits for the rest of its character', () => {
  const events = new PageEvents('text/plain', '1')
  const [, control] = parseEvents(events.render(pageOf(0, [Buffer.from('a'), Buffer.of(0x62, 0xc3)])))
  expect(JSON.parse(control!.data)).toEqual({ streamNextOffset: '1', streamCursor: '1' })
})

test('text before an incomplete character is sent when the stream is idle, or much of it waits', () => {
  const idle = new PageEvents('text/plain', '1')
  expect(textOf(idle.render(pageOf(0, [Buffer.of(0x61, 0xc3)])))).toBe('')
  expect(textOf(idle.render(pageOf(2, [])))).toBe('a')
  expect(textOf(idle.render(pageOf(2, [Buffer.of(0xa9)])))).toBe('é')
  const long = Buffer.from(`${'a'.repeat(70_000)}é`).subarray(0, -1)
  expect(textOf(new PageEvents('text/plain', '1').render(pageOf(0, [long])))).toHaveLength(70_000)
})

test('a stream that is closed inside a character ends with a replacement for it', () => {
  const sent = new PageEvents('text/plain', '1').render(pageOf(0, [Buffer.of(0x61, 0xc3)], { isClosed: true }))
  expect(textOf(sent)).toBe('a\ufffd')
})

test('single and packed messages are one array, with their bytes as they were sent', () => {
  const page = pageOf(0, [Buffer.from('[1]'), Buffer.from('[2.0,{\n "a": 1e400}]'), Buffer.from('"x"')])
  const chunks = page.chunks.map((chunk, at) => ({ ...chunk, isPacked: at === 1 }))
  const sent = new PageEvents('Application/JSON; charset=utf-8', '1').render({ ...page, chunks })
  expect(textOf(sent)).toBe('[[1],2.0,{\n "a": 1e400},"x"]')
})

test('an idle page is a comment, unless it is the first or has news', () => {
  const events = new PageEvents('application/json', '1')
  expect(parseEvents(events.render(pageOf(7, [])))).toMatchObject([{ type: 'control', id: '7' }])
  expect(events.render(pageOf(7, []))).toBe(':\n\n')
  expect(parseEvents(events.render(pageOf(7, [], { isClosed: true })))).toMatchObject([{ type: 'control' }])
})

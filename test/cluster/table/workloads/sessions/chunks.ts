/**
 * The chunks that sessions are written in. A chunk is kept as text: a JSON message, a line with its line feed, or such a
 * line of bytes as Latin-1. It names its session and its number, so no two are equal.
 */

export const TOPIC = 'sessions'

export const CONTENT_TYPES = ['application/json', 'text/plain', 'application/octet-stream'] as const
export type ContentType = (typeof CONTENT_TYPES)[number]

const WORDS_MAX = 12
/** One chunk in a hundred is longer than a packet. */
const LONG_WORDS = 1_000

export function newChunk(type: ContentType, name: string): string {
  const words = Math.random() < 0.01 ? LONG_WORDS : Math.floor(Math.random() * WORDS_MAX)
  if (type === 'application/json') return JSON.stringify({ name, text: 'grüß 😀\n'.repeat(words) })
  if (type === 'text/plain') return ` ${name}${' data: é😀'.repeat(words)}\n`
  return `${name}\xff${'\x00\r\x80\xfe'.repeat(words)}\n`
}

export function bytesOf(type: ContentType, chunk: string): Buffer {
  return Buffer.from(chunk, encodingOf(type))
}

/** The body of an append. */
export function bodyOf(type: ContentType, chunks: readonly string[]): Buffer {
  return bytesOf(type, type === 'application/json' ? `[${chunks.join(',')}]` : chunks.join(''))
}

/** The chunks in the body of a read. */
export function chunksOfBody(type: ContentType, body: Buffer): string[] {
  const text = body.toString(encodingOf(type))
  if (type === 'application/json') return (JSON.parse(text) as unknown[]).map(message => JSON.stringify(message))
  return text === '' ? [] : text.split(/(?<=\n)/)
}

/** The chunks in an event of the type `data`. */
export function chunksOfEvent(type: ContentType, data: string): string[] {
  return chunksOfBody(type, Buffer.from(data, type === 'application/octet-stream' ? 'base64' : 'utf8'))
}

/** The chunks in a record of the topic. */
export function chunksOfRecord(type: ContentType, value: Uint8Array): string[] {
  const bytes = Buffer.from(value)
  return type === 'application/json' ? [bytes.toString()] : chunksOfBody(type, bytes)
}

function encodingOf(type: ContentType): BufferEncoding {
  return type === 'application/octet-stream' ? 'latin1' : 'utf8'
}

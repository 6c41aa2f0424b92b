/**
 * Cuts the body of an append into the values of records. Pure.
 *
 * Each message of a JSON stream becomes a record, with the bytes that were sent, so that readers of the topic get JSON. An append
 * has to fit into one record set. Where its messages are too many for that, they are packed into arrays.
 */
import { isUtf8 } from 'node:buffer'
import { LIMITS, MillraceError } from '@millrace/record'

export interface StreamData {
  readonly values: readonly Uint8Array[]
  /** Whether each record value is a JSON array of stream messages. */
  readonly isPacked: boolean
}

export const NO_DATA: StreamData = { values: [], isPacked: false }

/** The largest stream message plus the two brackets of a JSON array. */
const VALUE_BYTES_MAX = LIMITS.streamMessageBytesMax + 2
const MESSAGES_MAX = 16_384
/**
 * Maximum overhead of a record beyond its key and value. The last record of an append has more, for the stream state.
 */
const RECORD_BYTES = 40
/** Leaves space in a record set for a stream's producers or a fork's sources. */
const SINGLE_RECORDS_BYTES_MAX = LIMITS.streamAppendBytesMax + 65_536

const QUOTE = 0x22
const COMMA = 0x2c
const BACKSLASH = 0x5c
const ARRAY_START = 0x5b
const ARRAY_END = 0x5d
const OBJECT_START = 0x7b
const OBJECT_END = 0x7d

/** The lower-case media type, without parameters. */
export function mediaTypeOf(contentType: string): string {
  const end = contentType.indexOf(';')
  return (end < 0 ? contentType : contentType.slice(0, end)).trim().toLowerCase()
}

export function isJsonType(contentType: string): boolean {
  return mediaTypeOf(contentType) === 'application/json'
}

/**
 * Splits the body of a stream append into record values.
 * @throws MillraceError INVALID_ARGUMENT, RECORD_TOO_LARGE
 */
export function dataOf(name: string, contentType: string, body: Uint8Array): StreamData {
  if (body.length === 0) return NO_DATA
  if (!isJsonType(contentType)) return { values: chunksOf(body), isPacked: false }
  const found = findMessages(body)
  const { starts, ends } = found
  const large = starts.findIndex((start, at) => ends[at]! - start > LIMITS.streamMessageBytesMax)
  if (large >= 0) {
    const size = ends[large]! - starts[large]!
    const message = `a message of ${size} bytes is above the limit of ${LIMITS.streamMessageBytesMax} (streamMessageBytesMax)`
    throw new MillraceError('RECORD_TOO_LARGE', message, { details: { limit: 'streamMessageBytesMax', size } })
  }
  const bytes = body.length + starts.length * (Buffer.byteLength(name) + RECORD_BYTES)
  const isPacked = starts.length > MESSAGES_MAX || bytes > SINGLE_RECORDS_BYTES_MAX
  return { values: isPacked ? packed(found) : viewsOf(found), isPacked }
}

/**
 * Views of the items of a JSON array, or of the single value otherwise.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function jsonMessages(body: Uint8Array): Uint8Array[] {
  return viewsOf(findMessages(body))
}

/**
 * The byte ranges of the messages in a JSON body. Plain offsets, because allocating a Uint8Array per message would
 * block the event loop for a large body.
 */
interface FoundMessages {
  readonly json: Uint8Array
  readonly starts: readonly number[]
  readonly ends: readonly number[]
}

function findMessages(body: Uint8Array): FoundMessages {
  const hasMark = body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf
  const first = afterBlanks(body, hasMark ? 3 : 0)
  const json = body.subarray(first, beforeBlanks(body, body.length))
  checkJson(json)
  if (json[0] !== ARRAY_START) return { json, starts: [0], ends: [json.length] }
  const last = json.length - 1
  const starts = [afterBlanks(json, 1)]
  if (starts[0] === last) return { json, starts: [], ends: [] }
  const ends: number[] = []
  let depth = 0
  for (let at = 1; at < last; at++) {
    const byte = json[at]
    if (byte === QUOTE) at = endOfString(json, at)
    else if (byte === ARRAY_START || byte === OBJECT_START) depth++
    else if (byte === ARRAY_END || byte === OBJECT_END) depth--
    else if (byte === COMMA && depth === 0) {
      ends.push(beforeBlanks(json, at))
      starts.push(afterBlanks(json, at + 1))
    }
  }
  ends.push(beforeBlanks(json, last))
  return { json, starts, ends }
}

function viewsOf({ json, starts, ends }: FoundMessages): Uint8Array[] {
  return starts.map((start, at) => json.subarray(start, ends[at]))
}

export function jsonArray(messages: readonly Uint8Array[]): Uint8Array {
  const array = Buffer.allocUnsafe(messages.reduce((sum, { length }) => sum + length + 1, messages.length > 0 ? 1 : 2))
  let at = 0
  for (const message of messages) {
    array[at] = COMMA
    array.set(message, at + 1)
    at += message.length + 1
  }
  array[0] = ARRAY_START
  array[array.length - 1] = ARRAY_END
  return array
}

function checkJson(json: Uint8Array): void {
  if (!isUtf8(json)) throw new MillraceError('INVALID_ARGUMENT', 'the body is not UTF-8, which JSON has to be')
  try {
    JSON.parse(Buffer.from(json.buffer, json.byteOffset, json.length).toString())
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw new MillraceError('INVALID_ARGUMENT', `the body is not JSON: ${reason}`, {
      cause,
      details: { syntax: 'json' },
    })
  }
}

function endOfString(json: Uint8Array, start: number): number {
  let at = start + 1
  while (json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1
  return at
}

function afterBlanks(bytes: Uint8Array, from: number): number {
  let start = from
  while (start < bytes.length && isBlank(bytes[start]!)) start++
  return start
}

function beforeBlanks(bytes: Uint8Array, to: number): number {
  let end = to
  while (end > 0 && isBlank(bytes[end - 1]!)) end--
  return end
}

function isBlank(byte: number): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09
}

/** Packs consecutive messages into JSON arrays, keeping the original separators. */
function packed({ json, starts, ends }: FoundMessages): Uint8Array[] {
  const runs: Uint8Array[] = []
  let start = starts[0]!
  for (let at = 1; at < starts.length; at++) {
    if (ends[at]! - start <= LIMITS.streamMessageBytesMax) continue
    runs.push(json.subarray(start, ends[at - 1]))
    start = starts[at]!
  }
  return [...runs, json.subarray(start, ends.at(-1))].map(run => jsonArray([run]))
}

/** Splits a body into record values, never inside a UTF-8 character. */
function chunksOf(body: Uint8Array): Uint8Array[] {
  if (body.length <= VALUE_BYTES_MAX) return [body]
  let end = VALUE_BYTES_MAX
  while (end > VALUE_BYTES_MAX - 3 && (body[end]! & 0xc0) === 0x80) end--
  return [body.subarray(0, end), ...chunksOf(body.subarray(end))]
}

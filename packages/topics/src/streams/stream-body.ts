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
  /** Each value is a JSON array of messages. */
  readonly isPacked: boolean
}

export const NO_DATA: StreamData = { values: [], isPacked: false }

/** The largest message, packed. */
const VALUE_BYTES_MAX = LIMITS.streamMessageBytesMax + 2
const MESSAGES_MAX = 16_384
/** What a record takes in a set beside its key and value, at most, if it is not the last of its change. */
const RECORD_BYTES = 40
/** Leaves room in a set for the producers of a stream, or for the sources of a fork. */
const SINGLE_RECORDS_BYTES_MAX = LIMITS.streamAppendBytesMax + 65_536

const QUOTE = 0x22
const COMMA = 0x2c
const BACKSLASH = 0x5c
const ARRAY_START = 0x5b
const ARRAY_END = 0x5d
const OBJECT_START = 0x7b
const OBJECT_END = 0x7d

/** Without parameters, in lower case. */
export function mediaTypeOf(contentType: string): string {
  const end = contentType.indexOf(';')
  return (end < 0 ? contentType : contentType.slice(0, end)).trim().toLowerCase()
}

export function isJsonType(contentType: string): boolean {
  return mediaTypeOf(contentType) === 'application/json'
}

/** @throws MillraceError INVALID_ARGUMENT, RECORD_TOO_LARGE */
export function dataOf(name: string, contentType: string, body: Uint8Array): StreamData {
  if (body.length === 0) return NO_DATA
  if (!isJsonType(contentType)) return { values: piecesOf(body), isPacked: false }
  const messages = jsonMessages(body)
  const large = messages.find(({ length }) => length > LIMITS.streamMessageBytesMax)
  if (large !== undefined) {
    const message = `a message of ${large.length} bytes is above the limit of ${LIMITS.streamMessageBytesMax} (streamMessageBytesMax)`
    throw new MillraceError('RECORD_TOO_LARGE', message, {
      details: { limit: 'streamMessageBytesMax', size: large.length },
    })
  }
  const bytes = body.length + messages.length * (Buffer.byteLength(name) + RECORD_BYTES)
  if (messages.length <= MESSAGES_MAX && bytes <= SINGLE_RECORDS_BYTES_MAX) return { values: messages, isPacked: false }
  return { values: packed(messages), isPacked: true }
}

/** The items of an array, or the one value that is no array, as views. @throws MillraceError INVALID_ARGUMENT */
export function jsonMessages(body: Uint8Array): Uint8Array[] {
  const hasMark = body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf
  const json = trimmed(body, hasMark ? 3 : 0, body.length)
  checkJson(json)
  if (json[0] !== ARRAY_START) return [json]
  const messages: Uint8Array[] = []
  let start = 1
  let depth = 0
  for (let at = 1; at < json.length - 1; at++) {
    const byte = json[at]
    if (byte === QUOTE) at = endOfString(json, at)
    else if (byte === ARRAY_START || byte === OBJECT_START) depth++
    else if (byte === ARRAY_END || byte === OBJECT_END) depth--
    else if (byte === COMMA && depth === 0) {
      messages.push(trimmed(json, start, at))
      start = at + 1
    }
  }
  const last = trimmed(json, start, json.length - 1)
  if (last.length > 0) messages.push(last)
  return messages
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
    throw new MillraceError('INVALID_ARGUMENT', `the body is not JSON: ${reason}`, { cause })
  }
}

function endOfString(json: Uint8Array, start: number): number {
  let at = start + 1
  while (json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1
  return at
}

function trimmed(bytes: Uint8Array, from: number, to: number): Uint8Array {
  let start = from
  let end = to
  while (start < end && isBlank(bytes[start]!)) start++
  while (end > start && isBlank(bytes[end - 1]!)) end--
  return bytes.subarray(start, end)
}

function isBlank(byte: number): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09
}

function packed(messages: readonly Uint8Array[]): Uint8Array[] {
  const arrays: Uint8Array[] = []
  let first = 0
  let bytes = 1
  for (const [at, { length }] of messages.entries()) {
    if (bytes + length + 1 > VALUE_BYTES_MAX) {
      arrays.push(jsonArray(messages.slice(first, at)))
      first = at
      bytes = 1
    }
    bytes += length + 1
  }
  return [...arrays, jsonArray(messages.slice(first))]
}

/** If the bytes are UTF-8, no character is cut. */
function piecesOf(body: Uint8Array): Uint8Array[] {
  if (body.length <= VALUE_BYTES_MAX) return [body]
  let end = VALUE_BYTES_MAX
  while (end > VALUE_BYTES_MAX - 3 && (body[end]! & 0xc0) === 0x80) end--
  return [body.subarray(0, end), ...piecesOf(body.subarray(end))]
}

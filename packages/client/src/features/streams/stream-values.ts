/** Encodes values into the body of a stream append. Pure. */
import { LIMITS, MillraceError } from '@millrace/record'
import { bytes, type Codec, text } from '../../base/codec.ts'
import { encode } from '../../producer/append-input.ts'

/**
 * How a stream delimits values:
 *
 * - `messages`: JSON. The stream preserves value boundaries.
 * - `pieces`: text and bytes. The stream is one sequence, so values may be joined and split.
 * - `whole`: any other codec. Only record boundaries delimit values, so each value needs its own append.
 */
export type Framing = 'messages' | 'pieces' | 'whole'

export interface StreamFormat {
  readonly contentType: string
  readonly framing: Framing
}

const utf8 = new TextEncoder()
const OPEN = utf8.encode('[')
const COMMA = utf8.encode(',')
const CLOSE = utf8.encode(']')

export function formatOf(codec: Codec<unknown>): StreamFormat {
  const contentType = codec.contentType || bytes.contentType
  if (/^application\/json\s*(;|$)/i.test(contentType)) return { contentType, framing: 'messages' }
  return { contentType, framing: codec === text || codec === bytes ? 'pieces' : 'whole' }
}

/**
 * Encodes a value into a fresh array. Validates it locally, because a node would reject the whole batched call.
 *
 * @throws INVALID_ARGUMENT, RECORD_TOO_LARGE
 */
export function encodeValue<T>(codec: Codec<T>, framing: Framing, value: T): Uint8Array {
  const encoded = value == null ? encodeNull(codec, framing, value) : encode(codec, value, 'value')
  const data = typeof encoded === 'string' ? utf8.encode(encoded) : new Uint8Array(encoded)
  if (framing === 'pieces') checkSize('streamAppendBytesMax', data.length)
  else if (data.length === 0)
    throw new MillraceError('INVALID_ARGUMENT', 'value: encodes to 0 bytes, which a stream cannot store')
  else checkSize('streamMessageBytesMax', data.length)
  return data
}

/** Encodes JSON `null`. Codecs never receive `null`, so the schema is checked by decoding it instead. */
function encodeNull<T>(codec: Codec<T>, framing: Framing, value: unknown): Uint8Array {
  if (value !== null || framing !== 'messages')
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `value: ${value} cannot be appended to this stream; pass a value (null needs json())`,
    )
  const data = utf8.encode('null')
  try {
    codec.decode(data)
  } catch (cause) {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `value: the codec rejects null; make its schema nullable: ${String(cause)}`,
      { cause },
    )
  }
  return data
}

function checkSize(limit: keyof typeof LIMITS, size: number): void {
  const max = LIMITS[limit]
  if (size <= max) return
  const message = `value: ${size} bytes are above the limit of ${max} (${limit})`
  throw new MillraceError('RECORD_TOO_LARGE', message, { details: { limit, size, max } })
}

/**
 * Builds an append's body. JSON messages are always wrapped in an array, which the node splits, so an array value stays
 * one message.
 */
export function bodyOf(framing: Framing, values: readonly Uint8Array[]): Uint8Array {
  if (framing !== 'messages' || values.length === 0) return joined(values)
  const parts = values.flatMap((value, i) => [i === 0 ? OPEN : COMMA, value])
  return joined([...parts, CLOSE])
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0]!
  const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    all.set(part, at)
    at += part.length
  }
  return all
}

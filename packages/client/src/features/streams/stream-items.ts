/**
 * Decodes a stream's chunks into values, each with the offset that follows it. Pure.
 *
 * Nodes have no offsets for positions inside a packed chunk (a JSON array of messages). The SDK writes those as
 * `OFFSET~COUNT`, meaning COUNT messages after OFFSET, which sorts between the neighbouring offsets.
 */
import type { StreamChunk } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { type Codec, text } from '../../base/codec.ts'
import { described, type StreamName } from './stream-calls.ts'
import { joined } from './stream-values.ts'

/** An item read from a stream: one JSON message, a chunk of text or bytes, or one value of another codec. */
export interface StreamItem<T> {
  /** The item's decoded data: a JSON message, a chunk of text or bytes, or one value of another codec. */
  readonly value: T
  /** The position after this item: `read({ from: offset })` resumes with the next item. Offsets sort as strings. */
  readonly offset: string
  /** When the leader stored the item, in milliseconds since 1970. */
  readonly timestamp: number
}

/** A position in a stream. */
export interface StreamPosition {
  /** A stream offset in the form that nodes accept. */
  readonly offset: string
  /** Number of the stream's JSON messages to skip after `offset`. */
  readonly subOffset: number
}

const COUNT_DIGITS = 7
/** Maximum bytes of text buffered while waiting for a chunk that ends on a character boundary. */
const HELD_BYTES_MAX = 16 * 1_048_576

export function positionOf(offset: string): StreamPosition {
  const [, before, count] = /^(.+)~(\d{7})$/.exec(offset) ?? []
  return before === undefined ? { offset, subOffset: 0 } : { offset: before, subOffset: Number(count) }
}

/** Extracts the stream id from a stream's offset, where it stands between the first four digits and the underscore. */
export function streamIdOf(end: { readonly offset: string }): bigint {
  return BigInt(end.offset.slice(4, end.offset.indexOf('_')))
}

export class StreamItems<T> {
  /** The offset after the last decoded chunk, in the form that nodes accept. */
  offset: string
  readonly #name: StreamName
  readonly #codec: Codec<T>
  /**
   * Number of already-read messages still to skip. They may span chunks, since a fork can be chunked differently from
   * its source.
   */
  #skipped: number
  /**
   * Text chunks that end mid-character. They are emitted with the chunk that completes it, so no offset splits a
   * character.
   */
  #held: Uint8Array[] = []
  #heldBytes = 0

  constructor(name: StreamName, codec: Codec<T>, from: StreamPosition) {
    this.#name = name
    this.#codec = codec
    this.offset = from.offset
    this.#skipped = from.subOffset
  }

  /**
   * Decodes a chunk into items.
   * @throws UNDECODABLE, with the offset after the value in its details
   */
  *of(chunk: Pick<StreamChunk, 'data' | 'offset' | 'timestamp' | 'isPacked'>): Generator<StreamItem<T>> {
    const before = this.offset
    const skipped = this.#skipped
    this.offset = chunk.offset
    const timestamp = Number(chunk.timestamp)
    const values = chunk.isPacked ? unpacked(chunk.data) : this.#completed(chunk.data)
    this.#skipped = Math.max(0, skipped - values.length)
    for (let i = skipped; i < values.length; i++) {
      const offset = i === values.length - 1 ? chunk.offset : `${before}~${String(i + 1).padStart(COUNT_DIGITS, '0')}`
      yield { value: this.#decode(values[i]!, offset), offset, timestamp }
    }
  }

  /**
   * Called when the read reaches the stream's current end.
   * @throws INVALID_ARGUMENT if the start offset lies beyond it
   */
  caughtUp(): void {
    if (this.#skipped === 0) return
    const message = `from: the offset is past the end of ${described(this.#name)}, so it belongs to another stream`
    throw new MillraceError('INVALID_ARGUMENT', message, { details: { ...this.#name } })
  }

  /**
   * Called at the end of a closed stream.
   * @throws UNDECODABLE if the stream ends mid-character
   */
  end(): void {
    if (this.#held.length > 0) this.#decode(joined(this.#held), this.offset)
  }

  #completed(data: Uint8Array): readonly Uint8Array[] {
    if (this.#codec !== text) return [data]
    this.#held.push(data)
    this.#heldBytes += data.length
    const tail = joined(this.#held.slice(-3).map(part => part.subarray(-3)))
    if (endsInsideCharacter(tail) && this.#heldBytes <= HELD_BYTES_MAX) return []
    this.#heldBytes = 0
    return [joined(this.#held.splice(0))]
  }

  #decode(data: Uint8Array, offset: string): T {
    try {
      return this.#codec.decode(data)
    } catch (cause) {
      // UNSUPPORTED means that the codec cannot work at all, not that this value is bad.
      if (cause instanceof MillraceError && cause.code === 'UNSUPPORTED') throw cause
      const why = cause instanceof Error ? cause.message : String(cause)
      const message = `${described(this.#name)}: the value before ${offset} cannot be decoded: ${why}`
      throw new MillraceError('UNDECODABLE', message, { cause, details: { ...this.#name, offset } })
    }
  }
}

function endsInsideCharacter(utf8: Uint8Array): boolean {
  const start = utf8.findLastIndex(byte => (byte & 0xc0) !== 0x80)
  // The number of leading 1 bits in a UTF-8 lead byte is the character's length.
  return start >= 0 && Math.clz32(~(utf8[start]! << 24)) > utf8.length - start
}

/** Splits a valid JSON array into the raw bytes of its elements, so that the codec decodes one message at a time. */
function unpacked(array: Uint8Array): readonly Uint8Array[] {
  const messages: Uint8Array[] = []
  let start = 1
  let depth = 0
  let isInString = false
  for (let at = 1; at < array.length - 1; at++) {
    const character = String.fromCharCode(array[at]!)
    if (isInString) {
      if (character === '\\') at++
      else if (character === '"') isInString = false
    } else if (character === '"') isInString = true
    else if (character === '[' || character === '{') depth++
    else if (character === ']' || character === '}') depth--
    else if (character === ',' && depth === 0) {
      messages.push(array.subarray(start, at))
      start = at + 1
    }
  }
  messages.push(array.subarray(start, -1))
  return messages
}

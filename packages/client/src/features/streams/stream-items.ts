/**
 * Turns the chunks of a stream into values, each with the offset behind it. Pure.
 *
 * Nodes have no offsets for places inside a packed chunk. The SDK writes those as `OFFSET~COUNT`: so many messages behind that
 * offset. They sort between the offsets around them.
 */
import type { StreamChunk } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { type Codec, text } from '../../base/codec.ts'
import { described, type StreamName } from './stream-calls.ts'
import { joined } from './stream-values.ts'

/** One message of a JSON stream, a piece of text or bytes, or one value of another codec. */
export interface StreamItem<T> {
  readonly value: T
  /** The place behind this item: `read({ from: offset })` goes on with the next one. Later ones are greater, as texts. */
  readonly offset: string
  /** When the leader stored it, in milliseconds since 1970. */
  readonly timestamp: number
}

/** A place in a stream. */
export interface StreamPlace {
  /** As nodes understand it. */
  readonly offset: string
  /** So many messages further. */
  readonly subOffset: number
}

const COUNT_DIGITS = 7
/** Text that is held back because no chunk of it ends with a whole character. */
const HELD_BYTES_MAX = 16 * 1_048_576

export function placeOf(offset: string): StreamPlace {
  const [, before, count] = /^(.+)~(\d{7})$/.exec(offset) ?? []
  return before === undefined ? { offset, subOffset: 0 } : { offset: before, subOffset: Number(count) }
}

/** The id of the stream that ends at this offset. It follows the four digits of the generation. */
export function streamIdOf(end: { readonly offset: string }): bigint {
  return BigInt(end.offset.slice(4, end.offset.indexOf('_')))
}

export class StreamItems<T> {
  /** Behind the last chunk that was taken, as nodes understand it. */
  offset: string
  readonly #name: StreamName
  readonly #codec: Codec<T>
  /** Messages that the reader has had before. A fork may have them in other chunks than its source. */
  #skipped: number
  /** Chunks of text that end inside a character. They are given with the chunk that completes it, so every offset is whole. */
  #held: Uint8Array[] = []
  #heldBytes = 0

  constructor(name: StreamName, codec: Codec<T>, from: StreamPlace) {
    this.#name = name
    this.#codec = codec
    this.offset = from.offset
    this.#skipped = from.subOffset
  }

  /** @throws UNDECODABLE, with the offset behind the value in its details */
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

  /** The stream has no more chunks now. @throws INVALID_ARGUMENT if the read was to begin further on */
  caughtUp(): void {
    if (this.#skipped === 0) return
    const message = `from: the offset lies behind the end of ${described(this.#name)}, so it belongs to another stream`
    throw new MillraceError('INVALID_ARGUMENT', message, { details: { ...this.#name } })
  }

  /** The stream is closed. @throws UNDECODABLE if it ends inside a character */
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
      // The codec cannot work at all: no value is to blame.
      if (cause instanceof MillraceError && cause.code === 'UNSUPPORTED') throw cause
      const why = cause instanceof Error ? cause.message : String(cause)
      const message = `${described(this.#name)}: the value before ${offset} cannot be decoded: ${why}`
      throw new MillraceError('UNDECODABLE', message, { cause, details: { ...this.#name, offset } })
    }
  }
}

function endsInsideCharacter(utf8: Uint8Array): boolean {
  const start = utf8.findLastIndex(byte => (byte & 0xc0) !== 0x80)
  // The leading ones of its first byte are the length of a character.
  return start >= 0 && Math.clz32(~(utf8[start]! << 24)) > utf8.length - start
}

/** The elements of a valid JSON array as they were sent, so that a codec gets one message at a time. */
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

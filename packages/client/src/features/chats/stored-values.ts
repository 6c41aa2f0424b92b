/**
 * Stores JSON values of any size in a stream. A small value is one message, so the console and other readers see it as it is.
 * A large one becomes pieces, and counts only once its last piece is stored.
 */
import type { Codec } from '../../base/codec.ts'
import type { Stream } from '../streams/stream.ts'

/** Reads yield single values. Appends take the texts of {@link messagesOf}. */
export type ValueStream = Stream<unknown>

interface Piece {
  readonly type: typeof PIECE
  /** Tells apart the values of concurrent writers. */
  readonly of: string
  readonly text: string
  readonly isLast: boolean
}

const PIECE = 'millrace-piece'
/** A piece doubles at most when it is escaped. */
const PIECE_LENGTH = 131_072
/** A UTF-16 unit takes at most three bytes, so this fits `streamMessageBytesMax`. */
const APPEND_LENGTH_MAX = 3 * 110_000

const utf8 = new TextDecoder()

/** The SDK sends a value inside a JSON array, which the node splits. So one append can store several messages atomically. */
export const VALUES: Codec<unknown> = {
  contentType: 'application/json',
  encode: texts => (texts as readonly string[]).join(','),
  decode: bytes => JSON.parse(utf8.decode(bytes)),
}

/** @param json the text of one value */
export function messagesOf(json: string): readonly string[] {
  if (json.length <= PIECE_LENGTH) return [json]
  const of = crypto.randomUUID()
  return Array.from({ length: Math.ceil(json.length / PIECE_LENGTH) }, (_, at) => {
    const end = (at + 1) * PIECE_LENGTH
    const piece: Piece = { type: PIECE, of, text: json.slice(end - PIECE_LENGTH, end), isLast: end >= json.length }
    return JSON.stringify(piece)
  })
}

/** Empties the queue, including what is added meanwhile. One append is in flight, so a failure leaves no gap. */
export async function appendQueued(stream: ValueStream, queue: string[]): Promise<void> {
  while (queue.length > 0) {
    let count = 0
    for (let length = 0; count < queue.length && length + queue[count]!.length < APPEND_LENGTH_MAX; count++)
      length += queue[count]!.length + 1
    await stream.append(queue.splice(0, count))
  }
}

/** Reads a stream's values in several calls, each of which continues after the last one. */
export class ValueReader<T> {
  readonly #stream: ValueStream
  /** The texts of the values whose last pieces have not come. */
  readonly #begun = new Map<string, string>()
  #from = 'earliest'

  constructor(stream: ValueStream) {
    this.#stream = stream
  }

  /** @throws the errors of `Stream.read` */
  async *read(options: {
    readonly live?: boolean
    readonly waitMs?: number
    readonly signal?: AbortSignal
  }): AsyncGenerator<T> {
    for await (const { value, offset } of this.#stream.read({ ...options, from: this.#from })) {
      this.#from = offset
      if ((value as Piece).type !== PIECE) {
        yield value as T
        continue
      }
      const { of, text, isLast } = value as Piece
      const whole = (this.#begun.get(of) ?? '') + text
      this.#begun.delete(of)
      if (isLast) yield JSON.parse(whole)
      else this.#begun.set(of, whole)
    }
  }
}

/**
 * Writes messages to an HTTP/2 stream without copying them. The caller must wait while more than `unsentBytesMax` bytes
 * are unsent.
 *
 * Node refuses new streams when a connection has too many unsent bytes in total. While the connection's queue is full,
 * `send` therefore writes one small chunk at a time, so that stalled readers cost little.
 */
import type { Http2Stream } from 'node:http2'
import { ENVELOPE_HEADER_BYTES } from './envelope-reader.ts'

/**
 * A message's first part is copied into the envelope header's buffer if it is at most this size, which saves one write.
 */
const JOINED_BYTES_MAX = 512

/** Unsent bytes that each stream may have even if the queue of its connection is full. */
export const PIECE_BYTES = 65_536

/** Counts the unsent bytes of all streams of a connection. */
export class ConnectionQueue {
  readonly #bytesMax: number
  bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get full(): boolean {
    return this.bytes >= this.#bytesMax
  }
}

export class MessageWriter {
  readonly #stream: Http2Stream
  readonly #unsentBytesMax: number
  readonly #connection: ConnectionQueue
  readonly #onUnsent: ((bytes: number) => void) | undefined
  #closed = false
  #unsentBytes = 0
  #ended = false
  #wake: (() => void) | null = null

  /**
   * @param connection shared by all streams of a connection. Default: no limit for the connection
   * @param onUnsent called whenever the number of unsent bytes changes, until the stream is closed
   */
  constructor(
    stream: Http2Stream,
    unsentBytesMax: number,
    connection: ConnectionQueue = new ConnectionQueue(Number.POSITIVE_INFINITY),
    onUnsent?: (bytes: number) => void,
  ) {
    this.#onUnsent = onUnsent
    this.#stream = stream
    this.#unsentBytesMax = unsentBytesMax
    this.#connection = connection
    stream.once('close', () => {
      this.#closed = true
      this.#connection.bytes -= this.#unsentBytes
      this.end()
    })
  }

  /** Whether the stream is closed, or `finish` was called. */
  get ended(): boolean {
    return this.#ended
  }

  /** Whether another message may be written now. */
  get hasCapacity(): boolean {
    const bytesMax = this.#connection.full ? Math.min(PIECE_BYTES, this.#unsentBytesMax) : this.#unsentBytesMax
    return this.#unsentBytes < bytesMax
  }

  /** Resolves when another message may be written or the stream has ended. Only one caller may wait at a time. */
  async waitForCapacity(): Promise<void> {
    while (!this.hasCapacity && !this.#ended) {
      await new Promise<void>(resolve => {
        this.#wake = resolve
      })
    }
  }

  /**
   * Writes a message immediately, ignoring the limits. Does nothing if the stream has ended.
   *
   * @param passedOn called when the socket has accepted the message
   */
  write(flags: number, parts: readonly Uint8Array[], passedOn?: () => void): void {
    if (!this.#ended) this.#writeAll(enveloped(flags, parts), passedOn)
  }

  /** Writes a message with backpressure, and resolves when another may be written. Calls must not overlap. */
  async send(flags: number, parts: readonly Uint8Array[]): Promise<void> {
    let rest = enveloped(flags, parts)
    while (rest.length > 0 && !this.#ended) {
      const [chunk, left] = this.#connection.full ? split(rest, PIECE_BYTES) : [rest, []]
      this.#writeAll(chunk)
      rest = left
      if (!this.hasCapacity) await this.waitForCapacity()
    }
  }

  #writeAll(buffers: readonly Uint8Array[], passedOn?: () => void): void {
    const stream = this.#stream
    const bytes = buffers.reduce((sum, buffer) => sum + buffer.length, 0)
    this.#unsentBytes += bytes
    this.#connection.bytes += bytes
    this.#onUnsent?.(this.#unsentBytes)
    const sent = (): void => {
      if (this.#closed) return
      this.#unsentBytes -= bytes
      this.#connection.bytes -= bytes
      this.#onUnsent?.(this.#unsentBytes)
      if (this.hasCapacity) this.#wakeUp()
      passedOn?.()
    }
    if (buffers.length === 1) {
      stream.write(buffers[0], sent)
      return
    }
    const last = buffers.length - 1
    stream.cork()
    for (let i = 0; i < last; i++) stream.write(buffers[i])
    stream.write(buffers[last], sent)
    stream.uncork()
  }

  /** Writes the last message and ends this side of the stream. */
  finish(flags: number, parts: readonly Uint8Array[]): void {
    if (this.#ended) return
    this.#stream.end(Buffer.concat(enveloped(flags, parts)))
    this.end()
  }

  /** Ends the writer, and resolves pending calls of `waitForCapacity` and `send`. */
  end(): void {
    this.#ended = true
    this.#wakeUp()
  }

  #wakeUp(): void {
    const wake = this.#wake
    this.#wake = null
    wake?.()
  }
}

function enveloped(flags: number, parts: readonly Uint8Array[]): readonly Uint8Array[] {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const [first] = parts
  const joined = first !== undefined && first.length <= JOINED_BYTES_MAX ? first.length : 0
  const head = Buffer.allocUnsafe(ENVELOPE_HEADER_BYTES + joined)
  head[0] = flags
  head.writeUInt32BE(length, 1)
  if (joined > 0) head.set(first!, ENVELOPE_HEADER_BYTES)
  return [head, ...(joined > 0 ? parts.slice(1) : parts)]
}

/** Splits buffers after `bytes` bytes. */
function split(buffers: readonly Uint8Array[], bytes: number): [readonly Uint8Array[], readonly Uint8Array[]] {
  let remaining = bytes
  for (const [at, buffer] of buffers.entries()) {
    if (buffer.length < remaining) {
      remaining -= buffer.length
      continue
    }
    const rest = buffer.length === remaining ? [] : [buffer.subarray(remaining)]
    return [
      [...buffers.slice(0, at), buffer.subarray(0, remaining)],
      [...rest, ...buffers.slice(at + 1)],
    ]
  }
  return [buffers, []]
}

/**
 * Reads messages from an HTTP/2 stream. Buffers up to `aheadBytesMax` bytes of unread messages, then pauses the stream
 * so that flow control stops the sender.
 */
import type { Http2Stream } from 'node:http2'
import { type Envelope, EnvelopeReader } from './envelope-reader.ts'

/** Overhead charged for each buffered message, so that the byte limit also bounds many tiny messages. */
const MESSAGE_OVERHEAD_BYTES = 128

export interface MessageReaderOptions {
  readonly messageBytesMax: number
  /** Bytes of messages to hold before the stream is paused. One more chunk may arrive after that. */
  readonly aheadBytesMax: number
  /** Free bytes before and after each message that is assembled from several chunks. Default: none. */
  readonly room?: { readonly before: number; readonly behind: number }
  /** Called whenever the buffered amount changes. If it throws, the reader fails with that error. */
  readonly onHeld?: (held: HeldMessages) => void
}

export interface HeldMessages {
  /** Bytes of unread messages, including the full length of a partly received one. */
  readonly bytes: number
  readonly isIncomplete: boolean
  /** Whether the HTTP/2 stream is paused. It then buffers incoming data itself, up to its flow-control window. */
  readonly isPaused: boolean
}

/** The sender ended the stream within a message. */
export class IncompleteMessageError extends Error {
  constructor() {
    super('the stream ended inside a message')
    this.name = 'IncompleteMessageError'
  }
}

export class MessageReader implements AsyncIterable<Envelope>, AsyncIterator<Envelope> {
  readonly #stream: Http2Stream
  readonly #aheadBytesMax: number
  readonly #envelopes: EnvelopeReader
  readonly #onHeld: MessageReaderOptions['onHeld']
  readonly #ahead: Envelope[] = []
  readonly #keep = (envelope: Envelope): void => this.#offer(envelope)
  #aheadBytes = 0
  #paused = false
  #ended = false
  #error: Error | null = null
  #waiting: PromiseWithResolvers<IteratorResult<Envelope>> | null = null

  constructor(stream: Http2Stream, options: MessageReaderOptions) {
    this.#stream = stream
    this.#aheadBytesMax = options.aheadBytesMax
    this.#onHeld = options.onHeld
    const { before, behind } = options.room ?? { before: 0, behind: 0 }
    this.#envelopes = new EnvelopeReader(options.messageBytesMax, bytes =>
      Buffer.allocUnsafeSlow(before + bytes + behind).subarray(before, before + bytes),
    )
    stream.on('data', (chunk: Buffer) => this.#take(chunk))
    stream.once('end', () => this.#end(this.#endError()))
    stream.on('error', error => this.#end(error))
    stream.once('close', () => this.#end(this.#closed()))
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  /**
   * @throws Error if the stream failed; IncompleteMessageError, EnvelopeTooLongError. Complete messages are returned
   *   first.
   */
  next(): Promise<IteratorResult<Envelope>> {
    const envelope = this.#ahead.shift()
    if (envelope !== undefined) {
      this.#aheadBytes -= envelope.message.length + MESSAGE_OVERHEAD_BYTES
      if (this.#paused && this.#aheadBytes < this.#aheadBytesMax) {
        this.#paused = false
        this.#stream.resume()
      }
      this.#report()
      return Promise.resolve({ done: false, value: envelope })
    }
    if (this.#error !== null) return Promise.reject(this.#error)
    if (this.#ended) return Promise.resolve({ done: true, value: undefined })
    this.#waiting = Promise.withResolvers()
    return this.#waiting.promise
  }

  /** Discards all further messages. */
  return(): Promise<IteratorResult<Envelope>> {
    this.#ahead.length = 0
    this.#aheadBytes = 0
    this.#end(null)
    this.#stream.resume()
    this.#report()
    return Promise.resolve({ done: true, value: undefined })
  }

  #take(chunk: Uint8Array): void {
    if (this.#ended) return
    try {
      this.#envelopes.push(chunk, this.#keep)
    } catch (error) {
      this.#end(error instanceof Error ? error : new Error(String(error)))
      return
    }
    if (this.#aheadBytes >= this.#aheadBytesMax && !this.#paused) {
      this.#paused = true
      this.#stream.pause()
    }
    this.#report()
  }

  #report(): void {
    if (this.#onHeld === undefined) return
    const isPaused = this.#paused && !this.#ended
    const isIncomplete = this.#envelopes.inside && !this.#paused && !this.#ended
    try {
      this.#onHeld({ bytes: this.#aheadBytes + this.#envelopes.pendingBytes, isIncomplete, isPaused })
    } catch (error) {
      // If the callback that accounts for buffered bytes throws, discard everything, even complete messages.
      this.#ahead.length = 0
      this.#aheadBytes = 0
      this.#end(error instanceof Error ? error : new Error(String(error)))
      this.#stream.resume()
    }
  }

  #offer(envelope: Envelope): void {
    const waiting = this.#waiting
    if (waiting !== null) {
      this.#waiting = null
      waiting.resolve({ done: false, value: envelope })
      return
    }
    this.#ahead.push(envelope)
    this.#aheadBytes += envelope.message.length + MESSAGE_OVERHEAD_BYTES
  }

  /** A stream that is reset also emits `end` before `close`. */
  #endError(): Error | null {
    if (this.#stream.aborted) return this.#closed()
    return this.#envelopes.inside ? new IncompleteMessageError() : null
  }

  #closed(): Error {
    return new Error(`the stream was closed (code ${this.#stream.rstCode})`)
  }

  /** Ends the reader. Only the first call has an effect, since a stream emits `close` after `end`. */
  #end(error: Error | null): void {
    if (this.#ended) return
    this.#ended = true
    this.#error = error
    this.#envelopes.discard()
    this.#report()
    const waiting = this.#waiting
    this.#waiting = null
    if (error !== null) waiting?.reject(error)
    else waiting?.resolve({ done: true, value: undefined })
  }
}

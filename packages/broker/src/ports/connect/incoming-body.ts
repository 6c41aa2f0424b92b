/**
 * Consumes a request body as it arrives, charging it to the memory budget from the first byte. Leaving it unread would
 * not be cheaper, since each HTTP/2 stream buffers a full window. A body over budget is therefore discarded, and its
 * reader gets THROTTLED.
 */
import { ENVELOPE_HEADER_BYTES } from '@millrace/connect-stream'
import { MillraceError } from '@millrace/record'
import type { CallHolds } from '../../access/call-holds.ts'
import { STREAM_WINDOW_BYTES } from '../../base/support/http2-limits.ts'
import { announcedBytes, type NodeRequest } from '../../base/support/node-http.ts'

/** Request body bytes buffered for the handler before the request is paused. */
const AHEAD_BYTES_MAX = 1_048_576
/** Minimum memory charged per received buffer of a request body, so that a flood of tiny ones is bounded too. */
const CHUNK_BYTES_MIN = 128

export interface BodyForm {
  /** Maximum size of one message. Readers reject a longer one without buffering it. */
  readonly bytesMax: number
  /** Whether messages are length-prefixed. */
  readonly isEnveloped?: boolean
  /**
   * Whether each request message's memory is released once the handler has consumed it. Otherwise the whole body stays
   * charged until the call ends.
   */
  readonly isStream?: boolean
  /** Whether a slow body times out even while memory is available. */
  readonly isTimed?: boolean
}

interface Chunk {
  readonly bytes: Uint8Array
  /** Offset in the body of the end of the last complete message. */
  readonly completeTo: number
}

const bodies = new WeakMap<NodeRequest, IncomingBody>()

export class IncomingBody implements AsyncIterable<Uint8Array> {
  readonly #request: NodeRequest
  readonly #holds: CallHolds
  readonly #form: BodyForm
  readonly #ahead: Chunk[] = []
  #aheadBytes = 0
  /**
   * Byte positions in the HTTP request body: how far it has arrived, how far its length prefixes say that it extends,
   * and how far the handler has read.
   */
  #receivedTo = 0
  #announcedTo: number
  #takenTo = 0
  #completeTo = 0
  #overheadBytes = 0
  /** Parser state of the current envelope header: bytes received, and the length read so far. */
  #envelope = { bytes: 0, length: 0 }
  #isPaused = false
  #isEnded = false
  #error: MillraceError | undefined
  #wake: (() => void) | undefined

  constructor(request: NodeRequest, holds: CallHolds, form: BodyForm) {
    this.#request = request
    this.#holds = holds
    this.#form = form
    const announced = form.isEnveloped ? 0 : (announcedBytes(request) ?? 0)
    this.#announcedTo = announced <= form.bytesMax ? announced : 0
    bodies.set(request, this)
    request.on('data', (bytes: Uint8Array) => this.#take(bytes))
    // A reset HTTP/2 stream also emits `end`.
    request.once('end', () => (request.aborted ? this.#abortCall() : this.#end()))
    request.once('close', () => this.#abortCall())
    if (form.isTimed) holds.onBodyOverdue = ms => this.#timeOut(ms)
    this.#count()
  }

  /** The request's body: through the wrapper that charges it to a memory budget if there is one, otherwise raw. */
  static of(request: NodeRequest): AsyncIterable<Uint8Array> {
    return bodies.get(request) ?? request
  }

  /** @throws MillraceError THROTTLED; CANCELLED if the client has disconnected */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = this.#ahead.shift()
      if (chunk !== undefined) {
        this.#aheadBytes -= Math.max(CHUNK_BYTES_MIN, chunk.bytes.length)
        if (this.#aheadBytes < AHEAD_BYTES_MAX) this.#resume()
        yield chunk.bytes
        if (this.#form.isStream) this.#handedOver(chunk)
      } else if (this.#error !== undefined) throw this.#error
      else if (this.#isEnded) return
      else await new Promise<void>(resolve => (this.#wake = resolve))
    }
  }

  /** Drops the rest of the body once the call has been answered. */
  discard(): void {
    if (!this.#isEnded || this.#ahead.length > 0) this.#fail(new MillraceError('CANCELLED', 'the call is over'))
  }

  #take(bytes: Uint8Array): void {
    if (this.#isEnded) return
    if (this.#form.isEnveloped) this.#findEnvelopes(bytes)
    this.#receivedTo += bytes.length
    this.#overheadBytes += Math.max(0, CHUNK_BYTES_MIN - bytes.length)
    this.#ahead.push({ bytes, completeTo: this.#completeTo })
    this.#aheadBytes += Math.max(CHUNK_BYTES_MIN, bytes.length)
    if (this.#aheadBytes >= AHEAD_BYTES_MAX) {
      this.#isPaused = true
      this.#request.pause()
    }
    this.#count()
    this.#wake?.()
  }

  #findEnvelopes(bytes: Uint8Array): void {
    const start = this.#receivedTo
    for (let at = Math.max(0, this.#announcedTo - start); at <= bytes.length; ) {
      const envelope = this.#envelope
      if (envelope.bytes === 0) this.#completeTo = start + at
      if (at === bytes.length) return
      const byte = bytes[at++]!
      // Skip the envelope's first byte, which holds the flags.
      if (envelope.bytes++ > 0) envelope.length = envelope.length * 256 + byte
      if (envelope.bytes < ENVELOPE_HEADER_BYTES) continue
      at += envelope.length <= this.#form.bytesMax ? envelope.length : 0
      this.#announcedTo = start + at
      this.#envelope = { bytes: 0, length: 0 }
    }
  }

  #handedOver({ completeTo }: Chunk): void {
    if (completeTo > this.#takenTo) this.#overheadBytes = 0
    this.#takenTo = completeTo
    if (this.#error === undefined) this.#count()
  }

  #count(): void {
    const { isStream = false, bytesMax } = this.#form
    const untaken = Math.max(this.#receivedTo, this.#announcedTo) - this.#takenTo
    const bytes = Math.min(untaken, bytesMax + this.#aheadBytes) + this.#overheadBytes
    const window = this.#isPaused && 'stream' in this.#request ? STREAM_WINDOW_BYTES : 0
    const isIncomplete = !this.#isEnded && !this.#isPaused && (!isStream || this.#receivedTo > this.#completeTo)
    try {
      this.#holds.receive(bytes + window, isIncomplete)
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      this.#fail(error)
    }
  }

  #resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#request.resume()
  }

  #end(): void {
    this.#isEnded = true
    this.#holds.isReceiving = false
    this.#wake?.()
  }

  #abortCall(): void {
    if (this.#isEnded) return
    const message = 'the request ended before its body was complete'
    this.#fail(new MillraceError('CANCELLED', message, { outcome: 'not_stored' }))
  }

  #timeOut(ms: number): void {
    if (this.#isEnded) return
    const message = `the body has not ended within ${ms} ms: send what there is, and the rest in further requests`
    const details = { limit: 'bodyMsMax', max: ms }
    this.#fail(new MillraceError('CANCELLED', message, { outcome: 'not_stored', details }))
  }

  #fail(error: MillraceError): void {
    this.#error ??= error
    this.#ahead.length = 0
    this.#holds.receive(0, false)
    this.#resume()
    this.#end()
  }
}

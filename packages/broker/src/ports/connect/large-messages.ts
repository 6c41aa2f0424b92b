/**
 * Keeps large messages away from connect-es, which decodes and encodes each synchronously. It gets an empty placeholder
 * instead, in both directions, and still handles headers, errors and trailers.
 */
import { create, type DescMessage, type DescMethod, type Message } from '@bufbuild/protobuf'
import { type ContextKey, createContextKey, type Interceptor } from '@connectrpc/connect'
import type { UniversalServerRequest, UniversalServerResponse } from '@connectrpc/connect/protocol'
import type { CallRights } from '../../access/call-rights.ts'
import { FEW_VALUES } from '../../access/reserve-for-values.ts'
import { type Encoding, encodeSliced, isLarge } from '../../base/slicing/encode-sliced.ts'
import { closedSignal, type NodeResponse } from '../../base/support/node-http.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { GzipRequests, takeGzip } from './gzip-requests.ts'
import { RequestDecoder } from './request-decoder.ts'
import { envelopeHead, replaceEnveloped, replaceWhole } from './request-messages.ts'

/**
 * Requests up to this size are decoded synchronously by connect-es. Each value takes at least two bytes, so they hold
 * too few values to need a memory reservation.
 */
const SMALL_BYTES = 2 * FEW_VALUES
/** Stream messages decoded between two yields to the event loop. */
const SMALL_MESSAGES_PER_STEP = 16

const EMPTY: Readonly<Record<Encoding, Uint8Array>> = { binary: new Uint8Array(0), json: Buffer.from('{}') }

/** A response whose length is known before its bytes are produced. If `chunks` fails, the call is aborted. */
export interface EncodedAnswer {
  readonly bytes: number
  readonly chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>
}

export class LargeMessages {
  readonly encoding: Encoding
  /** Whether messages are length-prefixed. */
  readonly isEnveloped: boolean
  readonly #method: DescMethod
  readonly #access: CallRights
  readonly #response: NodeResponse
  /**
   * One element per request message that connect-es has not delivered yet: the original bytes if a large message was
   * replaced by an empty placeholder, else undefined.
   */
  readonly #requests: (Uint8Array | undefined)[] = []
  #decoder: RequestDecoder<DescMessage> | undefined
  /** The encoded response that replaces the next message that connect-es writes. */
  #answer: EncodedAnswer | undefined
  #closed: AbortSignal | undefined

  constructor(method: DescMethod, contentType: string, access: CallRights, response: NodeResponse) {
    this.encoding = /json/i.test(contentType.split(';', 1)[0]!) ? 'json' : 'binary'
    this.isEnveloped = /^application\/(grpc|connect\+)/i.test(contentType)
    this.#method = method
    this.#access = access
    this.#response = response
  }

  /** Fires when the response is sent or lost. The signal of connect-es fires before a unary answer is written. */
  get closed(): AbortSignal {
    this.#closed ??= closedSignal(this.#response)
    return this.#closed
  }

  /**
   * Decompresses request messages, and replaces large ones with placeholders.
   * @param bytesMax message size above which connect-es rejects the request
   */
  forConnect(call: UniversalServerRequest, bytesMax: number): UniversalServerRequest {
    const body = call.body as AsyncIterable<Uint8Array>
    const replace = (message: Uint8Array): Uint8Array => {
      const isSmall = message.length <= SMALL_BYTES
      this.#requests.push(isSmall ? undefined : message)
      return isSmall ? message : EMPTY[this.encoding]
    }
    const gzip = takeGzip(call.header) ? new GzipRequests(this.#access.held, bytesMax) : undefined
    if (this.isEnveloped) return { ...call, body: replaceEnveloped(body, bytesMax, replace, gzip) }
    const announced = Number(call.header.get('content-length') ?? Number.NaN)
    if ((announced <= SMALL_BYTES && gzip === undefined) || announced > bytesMax) return call
    call.header.delete('content-length')
    return { ...call, body: replaceWhole(body, bytesMax, replace, gzip) }
  }

  /**
   * Returns an RPC's request. A large one bypasses connect-es, which delivers a placeholder instead, and is decoded
   * here.
   */
  request(message: Message): Message | Promise<Message> {
    const bytes = this.#requests.shift()
    if (bytes === undefined) return message
    this.#decoder ??= new RequestDecoder(this.#method.input, this.#access, this.closed)
    return this.#decoder[this.encoding](bytes)
  }

  async *requests(messages: AsyncIterable<Message>): AsyncGenerator<Message> {
    let count = 0
    for await (const message of messages) {
      if (++count % SMALL_MESSAGES_PER_STEP === 0) await yieldIfDue()
      yield this.request(message)
      this.#decoder?.release()
    }
  }

  /** Returns a small response unchanged. Encodes a large one here and returns a placeholder for connect-es. */
  answer(message: Message): Message | Promise<Message> {
    return isLarge(message) ? this.#encode(message) : message
  }

  async *answers(messages: AsyncIterable<Message>): AsyncGenerator<Message> {
    for await (const message of messages) yield this.answer(message)
  }

  /** Supplies a pre-encoded response, for a handler that then returns an empty message. */
  answerWith(answer: EncodedAnswer): void {
    this.#answer = answer
  }

  /** Substitutes the real responses for the placeholders in connect-es's output. */
  forClient(response: UniversalServerResponse): UniversalServerResponse {
    const { body, header, status } = response
    if (body === undefined || status !== 200) return response
    if (!this.isEnveloped) {
      if (this.#answer === undefined) return response
      header?.set('content-length', String(this.#answer.bytes))
    }
    return { ...response, body: this.#withAnswers(body) }
  }

  async #encode(message: Message): Promise<Message> {
    const chunks = await encodeSliced(this.#method.output, message, this.encoding, this.closed)
    // Charge a unary response until the call ends. Streaming handlers charge their own messages.
    if (this.#method.methodKind === 'unary') this.#access.held.count('answer', chunks.bytes)
    this.answerWith({ bytes: chunks.bytes, chunks: chunks.all() })
    return create(this.#method.output)
  }

  /** Relies on connect-es writing exactly one chunk per message before it pulls the next message. */
  async *#withAnswers(body: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of body) {
      const answer = this.#answer
      this.#answer = undefined
      if (answer === undefined) {
        yield chunk
        continue
      }
      try {
        if (this.isEnveloped) yield envelopeHead(0, answer.bytes)
        yield* answer.chunks
      } catch (error) {
        // Reset the call: no protocol can report an error mid-message, and a clean end could be mistaken for a complete
        // response.
        this.#response.destroy(new Error('the answer could not be completed', { cause: error }))
        throw error
      }
    }
  }
}

/** Context key of the codec for large RPC messages, which every call has. */
export const LARGE_MESSAGES: ContextKey<LargeMessages | undefined> = createContextKey<LargeMessages | undefined>(
  undefined,
)

/**
 * Large RPC messages bypass the codec of connect-es, which sees placeholders instead. This interceptor swaps the two,
 * so that later interceptors and handlers see only real messages.
 */
export const realMessages: Interceptor = next => async request => {
  const large = request.contextValues.get(LARGE_MESSAGES)!
  const response = await next(
    request.stream
      ? { ...request, message: large.requests(request.message) }
      : { ...request, message: await large.request(request.message) },
  )
  if (response.stream) return { ...response, message: large.answers(response.message) }
  return { ...response, message: await large.answer(response.message) }
}

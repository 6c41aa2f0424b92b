/**
 * Keeps large messages away from connect-es, which decodes and encodes each in one turn. It gets an empty message in their
 * place, in both directions, and still does the rest of the protocol: headers, errors and trailers.
 */
import { create, type DescMessage, type DescMethod, type Message } from '@bufbuild/protobuf'
import { type ContextKey, createContextKey, type Interceptor } from '@connectrpc/connect'
import type { UniversalServerRequest, UniversalServerResponse } from '@connectrpc/connect/protocol'
import type { CallRights } from '../../access/call-rights.ts'
import { FEW_VALUES } from '../../access/room-for-values.ts'
import { type Encoding, encodeInPieces, isLarge } from '../../base/pieces/encode-in-pieces.ts'
import { giveWay } from '../../base/support/give-way.ts'
import { closedSignal, type NodeResponse } from '../../base/support/node-http.ts'
import { RequestDecoder } from './request-decoder.ts'
import { envelopeHead, replaceEnveloped, replaceWhole } from './request-messages.ts'

/** Requests up to this size are left to connect-es. A value has two bytes at least. */
const SMALL_BYTES = 2 * FEW_VALUES
/** Small messages of a stream between two chances for other calls. */
const SMALL_MESSAGES_AT_ONCE = 16

const EMPTY: Readonly<Record<Encoding, Uint8Array>> = { binary: new Uint8Array(0), json: Buffer.from('{}') }

/** A message whose length is known before its bytes are. If `chunks` fails, the call is broken off. */
export interface EncodedAnswer {
  readonly bytes: number
  readonly chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>
}

export class LargeMessages {
  readonly encoding: Encoding
  /** Whether each message has its length before it. */
  readonly isEnveloped: boolean
  readonly #method: DescMethod
  readonly #access: CallRights
  readonly #response: NodeResponse
  /** For each request that connect-es has not passed on yet: its bytes, if an empty one stands for it. */
  readonly #requests: (Uint8Array | undefined)[] = []
  #decoder: RequestDecoder<DescMessage> | undefined
  /** Takes the place of the next message that connect-es writes. */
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

  /** The request as connect-es gets it. @param bytesMax of a message; connect-es refuses longer ones */
  forConnect(call: UniversalServerRequest, bytesMax: number): UniversalServerRequest {
    const body = call.body as AsyncIterable<Uint8Array>
    const replace = (message: Uint8Array): Uint8Array => {
      const isSmall = message.length <= SMALL_BYTES
      this.#requests.push(isSmall ? undefined : message)
      return isSmall ? message : EMPTY[this.encoding]
    }
    if (this.isEnveloped) return { ...call, body: replaceEnveloped(body, bytesMax, replace) }
    const announced = Number(call.header.get('content-length') ?? Number.NaN)
    if (announced <= SMALL_BYTES || announced > bytesMax) return call
    call.header.delete('content-length')
    return { ...call, body: replaceWhole(body, bytesMax, replace) }
  }

  /** The request that a message from connect-es stands for. @throws as `RequestDecoder.binary` */
  request(message: Message): Message | Promise<Message> {
    const bytes = this.#requests.shift()
    if (bytes === undefined) return message
    this.#decoder ??= new RequestDecoder(this.#method.input, this.#access, this.closed)
    return this.#decoder[this.encoding](bytes)
  }

  async *requests(messages: AsyncIterable<Message>): AsyncGenerator<Message> {
    let count = 0
    for await (const message of messages) {
      if (++count % SMALL_MESSAGES_AT_ONCE === 0) await giveWay()
      yield this.request(message)
      this.#decoder?.release()
    }
  }

  /** The message that connect-es gets for an answer. */
  answer(message: Message): Message | Promise<Message> {
    return isLarge(message) ? this.#encode(message) : message
  }

  async *answers(messages: AsyncIterable<Message>): AsyncGenerator<Message> {
    for await (const message of messages) yield this.answer(message)
  }

  /** For a handler that encodes its answer itself, and returns an empty message. */
  answerWith(answer: EncodedAnswer): void {
    this.#answer = answer
  }

  /** The response of connect-es with the answers in their places. */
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
    const chunks = await encodeInPieces(this.#method.output, message, this.encoding, this.closed)
    // Until the call ends. A stream counts its messages where it makes them.
    if (this.#method.methodKind === 'unary') this.#access.held.count('answer', chunks.bytes)
    this.answerWith({ bytes: chunks.bytes, chunks: chunks.all() })
    return create(this.#method.output)
  }

  /** Connect-es writes one chunk for each message, and asks for the next message only after that. */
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
        // No protocol can report an error in the middle of a message, and an orderly end might pass for a whole answer.
        this.#response.destroy(new Error('the answer could not be completed', { cause: error }))
        throw error
      }
    }
  }
}

/** Set for every call. */
export const LARGE_MESSAGES: ContextKey<LargeMessages | undefined> = createContextKey<LargeMessages | undefined>(
  undefined,
)

/** Interceptors behind this one, and handlers, see the real messages. */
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

/**
 * Connect streams implemented directly on node:http2, so that record sets and frames are not copied. Unary calls and
 * streams with a timeout are delegated to connect-node.
 */
import { type ClientHttp2Stream, constants, type IncomingHttpHeaders } from 'node:http2'
import {
  create,
  type DescMessage,
  fromBinary,
  isMessage,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf'
import { Code, ConnectError, type Transport } from '@connectrpc/connect'
import { codeFromHttpStatus, endStreamFromJson } from '@connectrpc/connect/protocol-connect'
import { EnvelopeFlag, MessageReader, MessageWriter } from '@millrace/connect-stream'
import { AppendStreamRequestSchema } from '@millrace/proto'
import { appendStreamRequestParts, type MessageParts } from '@millrace/proto/message-parts'
import type { Http2Connection } from './http2-connection.ts'

const UNSENT_BYTES_MAX = 1_048_576
const AHEAD_BYTES_MAX = 1_048_576
const REQUEST_HEADERS = {
  ':method': 'POST',
  'content-type': 'application/connect+proto',
  'connect-protocol-version': '1',
  'user-agent': 'millrace-client',
}

export interface Http2TransportOptions {
  readonly baseUrl: string
  readonly connection: Http2Connection
  readonly messageBytesMax: number
  /** The transport for unary calls and for streams with a timeout. */
  readonly other: Transport
}

export function http2Transport(options: Http2TransportOptions): Transport {
  const { other, baseUrl, connection, messageBytesMax } = options
  const prefix = new URL(baseUrl).pathname.replace(/\/$/, '')
  return {
    unary: other.unary.bind(other),
    async stream(method, signal, timeoutMs, header, input, contextValues) {
      if (timeoutMs !== undefined) {
        return other.stream(method, signal, timeoutMs, header, input, contextValues)
      }
      const path = `${prefix}/${method.parent.typeName}/${method.name}`
      // An idle append stream must not keep the process alive. In-flight appends do that through their timeouts.
      const mayIdle = method.methodKind === 'bidi_streaming'
      const headers = { ...REQUEST_HEADERS, ...Object.fromEntries(new Headers(header)), ':path': path }
      const stream = await connection.open(headers, !mayIdle)
      const call = new Http2Call(stream, messageBytesMax, signal)
      void call.send(method.input, input)
      return {
        stream: true,
        service: method.parent,
        method,
        header: await call.headers(),
        trailer: new Headers(),
        message: call.receive(method.output),
      }
    },
  }
}

class Http2Call {
  readonly #stream: ClientHttp2Stream
  readonly #reader: MessageReader
  readonly #writer: MessageWriter
  /** Why the client ended the call. */
  #reason: Error | undefined

  constructor(stream: ClientHttp2Stream, messageBytesMax: number, signal: AbortSignal | undefined) {
    this.#stream = stream
    this.#reader = new MessageReader(stream, { messageBytesMax, aheadBytesMax: AHEAD_BYTES_MAX })
    this.#writer = new MessageWriter(stream, UNSENT_BYTES_MAX)
    if (signal === undefined) return
    const abort = (): void => this.#end(ConnectError.from(signal.reason, Code.Canceled))
    if (signal.aborted) abort()
    else signal.addEventListener('abort', abort, { once: true })
    stream.once('close', () => signal.removeEventListener('abort', abort))
  }

  /** Sends all input messages. An error from the input fails the call. */
  async send<I extends DescMessage>(schema: I, input: AsyncIterable<MessageInitShape<I>>): Promise<void> {
    const writer = this.#writer
    try {
      for await (const message of input) {
        writer.write(0, encode(schema, message))
        if (!writer.hasCapacity) await writer.waitForCapacity()
        if (writer.ended) return
      }
      this.#stream.end()
    } catch (error) {
      this.#end(error instanceof Error ? error : new Error(String(error)))
    }
  }

  /**
   * Waits for the response headers.
   * @throws ConnectError if the status is not 200; Error if no response arrives
   */
  async headers(): Promise<Headers> {
    const headers = await new Promise<IncomingHttpHeaders>((resolve, reject) => {
      this.#stream.once('response', resolve)
      this.#stream.once('error', error => reject(this.#reason ?? error))
      this.#stream.once('close', () => reject(this.#reason ?? closedEarly()))
    })
    const status = Number(headers[':status'])
    if (status !== 200) {
      this.#end(new ConnectError(`HTTP ${status}`, codeFromHttpStatus(status)))
      throw this.#reason
    }
    const response = new Headers()
    for (const [name, value] of Object.entries(headers)) {
      if (!name.startsWith(':') && value !== undefined) response.set(name, String(value))
    }
    return response
  }

  /**
   * Yields the response messages.
   * @throws ConnectError from the server; Error if the connection failed
   */
  async *receive<O extends DescMessage>(schema: O): AsyncGenerator<MessageShape<O>> {
    try {
      for await (const { flags, message } of this.#reader) {
        if (flags === EnvelopeFlag.end) {
          const { error } = endStreamFromJson(message)
          if (error !== undefined) throw error
          return
        }
        if (flags !== 0) throw new ConnectError(`an envelope with flags ${flags} is not known`, Code.Internal)
        yield fromBinary(schema, message)
      }
      throw closedEarly()
    } catch (error) {
      throw this.#reason ?? error
    } finally {
      this.#end(undefined)
    }
  }

  #end(reason: Error | undefined): void {
    this.#reason ??= reason
    this.#writer.end()
    if (!this.#stream.closed) this.#stream.close(constants.NGHTTP2_CANCEL)
  }
}

function closedEarly(): ConnectError {
  return new ConnectError('the stream ended early', Code.Unavailable)
}

function encode<I extends DescMessage>(schema: I, init: MessageInitShape<I>): MessageParts {
  const message = create(schema, init)
  if (isMessage(message, AppendStreamRequestSchema)) return appendStreamRequestParts(message)
  return [toBinary(schema, message)]
}

/**
 * A stream to a peer directly on node:http2, with its own connection, for large messages. It is wire-compatible with
 * grpc-js, but does not copy frames on their way to the socket.
 */
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type IncomingHttpHeaders } from 'node:http2'
import { connect as connectSocket, type Socket } from 'node:net'
import type { ChannelCredentials } from '@grpc/grpc-js'
import { CLIENT_SESSION_MEGABYTES_MAX, EnvelopeReader, MessageWriter } from '@millrace/connect-stream'
import { clearInterval, setImmediate, setInterval } from '@millrace/record/real-timers'
import type { MessageSlices } from '../../wire/message-slices.ts'
import { splitAddress } from '../reachability-probe.ts'
import { PEER_MESSAGE_BYTES_MAX } from '../server/peer-service.ts'
import { secured } from '../tls-channel.ts'
import type { OpenCall, StreamCall, StreamCallEvents } from './stream-call.ts'

export interface Http2CallOptions {
  readonly address: string
  readonly credentials: ChannelCredentials
  readonly path: string
  readonly keepaliveMs: number
}

export function http2Call(options: Http2CallOptions): OpenCall<MessageSlices> {
  return (first, events) => new Http2Call(options, first, events)
}

/** The gRPC envelope flags of an uncompressed message. */
const FLAGS = 0

class Http2Call implements StreamCall<MessageSlices> {
  readonly #options: Http2CallOptions
  readonly #events: StreamCallEvents
  readonly #reader = new EnvelopeReader(PEER_MESSAGE_BYTES_MAX, bytes => Buffer.allocUnsafe(bytes))
  readonly #socket: Socket
  #session: ClientHttp2Session | undefined
  #writer: MessageWriter | undefined
  #keepalive: ReturnType<typeof setInterval> | undefined
  /** Whether a keepalive ping is unacknowledged. */
  #isPingPending = false
  #isClosed = false

  constructor(options: Http2CallOptions, first: Buffer, events: StreamCallEvents) {
    this.#options = options
    this.#events = events
    this.#socket = connectSocket({ ...splitAddress(options.address), noDelay: true })
    this.#open(first).catch((error: Error) => this.#fail(error))
  }

  write({ slices }: MessageSlices, flushed: () => void): void {
    this.#writer?.write(FLAGS, slices, flushed)
  }

  close(): void {
    this.#isClosed = true
    clearInterval(this.#keepalive)
    this.#session?.destroy()
    this.#socket.destroy()
  }

  async #open(first: Buffer): Promise<void> {
    const { address, credentials, path, keepaliveMs } = this.#options
    await once(this.#socket, 'connect')
    const socket = await secured(this.#socket, credentials)
    if (this.#isClosed) return
    const session = connect(`http://${address}`, {
      createConnection: () => socket,
      maxSessionMemory: CLIENT_SESSION_MEGABYTES_MAX,
      settings: { enablePush: false },
    })
    this.#session = session
    session.on('error', (error: Error) => this.#fail(error))
    session.on('close', () => this.#fail(new Error('the connection was closed')))
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    this.#listen(stream)
    this.#writer = new MessageWriter(stream, Number.POSITIVE_INFINITY)
    this.#writer.write(FLAGS, [first])
    this.#keepalive = setInterval(() => this.#checkConnection(session), keepaliveMs)
  }

  #listen(stream: ClientHttp2Stream): void {
    const { received } = this.#events
    const status = (headers: IncomingHttpHeaders): void => {
      const error = statusError(headers)
      if (error !== undefined) this.#fail(error)
    }
    // A call that is refused immediately has its gRPC status in the headers instead of trailers.
    stream.on('response', status)
    stream.on('trailers', status)
    stream.on('data', (chunk: Buffer) => {
      try {
        this.#reader.push(chunk, ({ message }) => received(message))
      } catch (error) {
        this.#fail(error as Error)
      }
    })
    stream.on('error', (error: Error) => this.#fail(error))
    stream.on('close', () => this.#fail(new Error('the peer ended the stream')))
  }

  /** Sends a keepalive ping, or fails the call if the previous ping is still unacknowledged. */
  #checkConnection(session: ClientHttp2Session): void {
    // First process input that arrived while the event loop was busy, which may include the ping's acknowledgement.
    setImmediate(() => {
      if (this.#isClosed) return
      if (this.#isPingPending) {
        this.#fail(new Error('the peer does not answer'))
        return
      }
      this.#isPingPending = true
      session.ping(() => {
        this.#isPingPending = false
      })
    })
  }

  #fail(error: Error): void {
    if (this.#isClosed) return
    this.close()
    this.#events.failed(error)
  }
}

/** Converts the peer's gRPC status, if present, into an error. */
function statusError(headers: IncomingHttpHeaders): Error | undefined {
  const status = headers['grpc-status']
  if (status === undefined) return undefined
  const details = decoded(String(headers['grpc-message'] ?? 'the peer ended the stream'))
  return Object.assign(new Error(details), { code: Number(status), details })
}

/** Decodes a `grpc-message` header leniently, because the server may not be a Millrace node. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

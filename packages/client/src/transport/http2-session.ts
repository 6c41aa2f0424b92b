/**
 * One HTTP/2 session, from its opening to its end. While calls are open, a silent node is pinged. An idle session is
 * pinged before it takes a call.
 *
 * A session keeps the process alive only for calls that say so: a stream of appends stays open when there is nothing to do.
 */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { type Credentials, dialProblem } from '@millrace/credentials'
import { runningMs, type TimeLimit, timeLimit } from '../base/running-clock.ts'
import { NotProcessedError } from './not-processed-error.ts'

/** Bytes of one response stream that may be on the way before its reader takes them. */
const STREAM_WINDOW_BYTES = 1_048_576
/** The same for all streams of a connection together; it starts at 64 KiB otherwise. */
const SESSION_WINDOW_BYTES = 16 * 1_048_576
const PING_INTERVAL_MS = 3_000
const PING_TIMEOUT_MS = 3_000
const OPENING_MS = 3_000
const IDLE_MS_MAX = 900_000

/** These timers do not keep the process alive; a caller that waits has its own time limit, which does. */
const UNREFERENCED = { keepsAlive: false }

export class Http2Session {
  /** Rejects with an Error caused by NotProcessedError. */
  readonly opened: Promise<void>
  /** Resolves when the session has ended. */
  readonly closed: Promise<void>
  readonly #authority: string
  readonly #http2: ClientHttp2Session
  /** Node would let the socket of a destroyed session go on dialling for minutes, and the process with it. */
  #dialling: AbortController | undefined = new AbortController()
  /** The other side has proved that it speaks HTTP/2. */
  #isHttp2 = false
  #isOtherProtocol = false
  #isEndedHere = false
  /** The last stream that the other side has taken, once it takes no more. */
  #lastTaken = Number.POSITIVE_INFINITY
  #streams = 0
  /** Streams that keep the process alive. */
  #keepAliveStreams = 0
  #bytesReceived = 0
  #receivedAt = Number.POSITIVE_INFINITY
  /** Under way: Node refuses a ping where ten are unanswered. */
  #ping: Promise<boolean> | undefined
  /** Next check whether the node answers, or the end of an idle session. */
  #timer: TimeLimit | undefined

  /** @throws Error where a TLS file cannot be used */
  constructor(authority: string, credentials: Credentials) {
    this.#authority = authority
    const http2 = connect(authority, {
      ...(authority.startsWith('https:') && credentials.dialOptions),
      settings: { initialWindowSize: STREAM_WINDOW_BYTES, enablePush: false },
      // For the socket, which gets all options. Node's types do not list this one.
      ...{ signal: this.#dialling?.signal },
    })
    this.#http2 = http2
    this.closed = new Promise(resolve => http2.once('close', resolve))
    this.opened = this.#opening()
    // Callers that wait for it get the error.
    this.opened.catch(() => {})
  }

  /** Whether the first bytes that came were not those of HTTP/2. */
  get isOtherProtocol(): boolean {
    return this.#isOtherProtocol
  }

  /** Whether the other side has ended the session without a word. */
  get isUnanswered(): boolean {
    return this.#http2.destroyed && !this.#isHttp2 && !this.#isOtherProtocol && !this.#isEndedHere
  }

  /**
   * Whether a call may go over it. A session on which nothing came for a while has to answer first.
   *
   * @throws as `opened`
   */
  async answers(): Promise<boolean> {
    await this.opened
    if (this.#isOver()) return false
    if (runningMs() - this.#receivedAt < PING_INTERVAL_MS || this.#hasReceived()) return true
    if (await this.#answersPing()) return true
    this.end(new Error(`${this.#authority} does not answer`))
    return false
  }

  /** Undefined: the session has ended meanwhile. */
  open(headers: OutgoingHttpHeaders, keepsAlive: boolean): ClientHttp2Stream | undefined {
    if (this.#isOver()) return undefined
    const stream = this.#http2.request(headers)
    const destroy = stream.destroy.bind(stream)
    // A session that fails ends all its streams with one error, and not all of them have the same outcome.
    stream.destroy = (error?: Error) => destroy(error && ownError(error))
    stream.prependListener('error', (error: Error) => {
      this.#detectOtherProtocol(error)
      // With TLS 1.3 a client hears only after the handshake that its certificate is refused.
      if (!this.#isHttp2 && dialProblem(error) !== undefined) error.cause ??= notProcessed(this.#authority, error)
      const isLeftOut = (stream.id ?? 0) > this.#lastTaken
      if (stream.rstCode !== constants.NGHTTP2_REFUSED_STREAM && !isLeftOut) return
      const why = isLeftOut
        ? 'ends the connection before it takes the call'
        : 'refuses the call before it begins (REFUSED_STREAM)'
      error.cause ??= new NotProcessedError(`${this.#authority} ${why}`, { isRefused: true })
    })
    if (keepsAlive && ++this.#keepAliveStreams === 1) this.#http2.ref()
    if (++this.#streams === 1) this.#scheduleCheck()
    stream.once('close', () => {
      if (keepsAlive && --this.#keepAliveStreams === 0) this.#http2.unref()
      if (--this.#streams === 0) this.#startIdleTimer()
    })
    return stream
  }

  end(reason: Error): void {
    this.#isEndedHere = true
    if (!this.#http2.destroyed) this.#http2.destroy(reason, constants.NGHTTP2_CANCEL)
    this.#dialling?.abort()
  }

  #opening(): Promise<void> {
    const http2 = this.#http2
    return new Promise((resolve, reject) => {
      const patience = timeLimit(OPENING_MS, () => this.end(new Error('no answer')), UNREFERENCED)
      http2.once('connect', () => {
        patience.cancel()
        this.#dialling = undefined
        // Node announces the connection a moment later. `close` rejects if the client was closed meanwhile.
        if (http2.destroyed) return
        // Not before: nothing else keeps the process alive while TLS begins.
        http2.unref()
        http2.setLocalWindowSize(SESSION_WINDOW_BYTES)
        this.#receivedAt = runningMs()
        this.#startIdleTimer()
        resolve()
      })
      // The node is stopping. Node leaves a session without calls open then, and the server would wait for it.
      http2.on('goaway', (_code, lastTaken) => {
        this.#lastTaken = lastTaken
        if (this.#streams === 0) http2.destroy()
      })
      http2.once('remoteSettings', () => {
        this.#isHttp2 = true
      })
      // The listener stays: a session may fail twice, and an error event without a listener ends the process.
      http2.on('error', error => {
        this.#detectOtherProtocol(error)
        reject(notConnected(this.#authority, error))
      })
      http2.once('close', () => {
        patience.cancel()
        this.#timer?.cancel()
        reject(notConnected(this.#authority, undefined))
      })
    })
  }

  /** Takes no more calls; those under way may go on. */
  #isOver(): boolean {
    return this.#http2.closed || this.#http2.destroyed
  }

  /** Something of HTTP/1.1 answers in text, or does not offer HTTP/2 when TLS begins. */
  #detectOtherProtocol(error: Error): void {
    if (this.#isHttp2 || !('code' in error)) return
    if (error.code === 'ERR_HTTP2_ERROR' || String(error.code).endsWith('NO_APPLICATION_PROTOCOL')) {
      this.#isOtherProtocol = true
    }
  }

  #startIdleTimer(): void {
    this.#timer?.cancel()
    if (this.#isOver()) {
      this.#http2.destroy()
      return
    }
    this.#timer = timeLimit(IDLE_MS_MAX, () => this.#http2.close(), UNREFERENCED)
  }

  #scheduleCheck(): void {
    this.#timer?.cancel()
    this.#timer = timeLimit(PING_INTERVAL_MS, () => void this.#checkAlive(), UNREFERENCED)
  }

  async #checkAlive(): Promise<void> {
    if (!this.#hasReceived() && !(await this.#answersPing())) this.end(new Error(`${this.#authority} does not answer`))
    if (!this.#http2.destroyed && this.#streams > 0) this.#scheduleCheck()
  }

  /** Whether anything came since the last time; on a slow link the answer to a ping waits behind records. */
  #hasReceived(): boolean {
    const bytes = this.#http2.destroyed ? this.#bytesReceived : this.#http2.socket.bytesRead
    if (bytes === this.#bytesReceived) return false
    this.#bytesReceived = bytes
    this.#receivedAt = runningMs()
    return true
  }

  /** Whether the node answers a ping, which all that ask meanwhile share. */
  #answersPing(): Promise<boolean> {
    this.#ping ??= this.#sendPing().finally(() => {
      this.#ping = undefined
    })
    return this.#ping
  }

  async #sendPing(): Promise<boolean> {
    if (this.#http2.destroyed) return false
    return await new Promise(resolve => {
      const limit = timeLimit(PING_TIMEOUT_MS, () => resolve(this.#hasReceived()), UNREFERENCED)
      this.#http2.ping(error => {
        limit.cancel()
        this.#hasReceived()
        resolve(error === null)
      })
    })
  }
}

function ownError(error: Error): Error {
  const own = new Error(error.message, 'cause' in error ? { cause: error.cause } : undefined)
  return Object.assign(own, { ...error, name: error.name, stack: error.stack })
}

/** The error of a call for which there is no connection. */
export function notConnected(authority: string, error: unknown): Error {
  const { message, isPermanent } = notProcessed(authority, error)
  return new Error(message, { cause: new NotProcessedError(message, { cause: error, isPermanent }) })
}

function notProcessed(authority: string, error: unknown): NotProcessedError {
  const problem = dialProblem(error)
  const { message = '', code = '' } = (error ?? {}) as { readonly message?: string; readonly code?: string }
  // A connection that breaks during the handshake may come about the next time.
  const isPermanent = problem !== undefined && code !== 'ECONNRESET'
  const why = problem ?? (message || 'the connection was closed')
  return new NotProcessedError(`no connection to ${authority}: ${why}`, { isPermanent })
}

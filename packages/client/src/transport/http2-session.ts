/**
 * One HTTP/2 session. Pings a silent node while calls are open, and before reusing an idle session.
 *
 * The session keeps the process alive only for calls that request it, because an append stream stays open while idle.
 */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { CLIENT_SESSION_MEGABYTES_MAX } from '@millrace/connect-stream'
import { type Credentials, dialProblem } from '@millrace/credentials'
import { runningMs, type TimeLimit, timeLimit } from '../base/running-clock.ts'
import { NotProcessedError } from './not-processed-error.ts'

/** HTTP/2 flow-control window of each response stream. */
const STREAM_WINDOW_BYTES = 1_048_576
/** HTTP/2 flow-control window of the whole connection. The protocol's default is only 64 KiB. */
const SESSION_WINDOW_BYTES = 16 * 1_048_576
const PING_INTERVAL_MS = 3_000
const PING_TIMEOUT_MS = 3_000
const OPENING_MS = 3_000
const IDLE_MS_MAX = 900_000

/** The timers of an HTTP/2 session do not keep the process alive. A waiting caller's own timeout does. */
const UNREFERENCED = { keepsAlive: false }

export class Http2Session {
  /** Resolves when the HTTP/2 session is connected. Rejects with an Error caused by NotProcessedError. */
  readonly opened: Promise<void>
  /** Resolves when the HTTP/2 session has ended. */
  readonly closed: Promise<void>
  readonly #authority: string
  readonly #http2: ClientHttp2Session
  /**
   * Aborts the TCP connect. Node would otherwise keep dialling for minutes after the session is destroyed, keeping the
   * process alive.
   */
  #dialling: AbortController | undefined = new AbortController()
  /** Whether the server's HTTP/2 SETTINGS frame has arrived. */
  #isHttp2 = false
  #isOtherProtocol = false
  #isEndedHere = false
  /** The last stream id that the server accepted, from its GOAWAY frame. */
  #lastTaken = Number.POSITIVE_INFINITY
  #streams = 0
  /** Number of streams that keep the process alive. */
  #keepAliveStreams = 0
  /** Whether those streams may do so. */
  #keepsAlive = true
  #bytesReceived = 0
  #receivedAt = Number.POSITIVE_INFINITY
  /** The in-flight ping. It is shared because Node allows only ten unanswered pings. */
  #ping: Promise<boolean> | undefined
  /** Timer for the next liveness check, or for closing an idle session. */
  #timer: TimeLimit | undefined

  /** @throws Error if a TLS file is unusable */
  constructor(authority: string, credentials: Credentials) {
    this.#authority = authority
    const http2 = connect(authority, {
      ...(authority.startsWith('https:') && credentials.dialOptions),
      maxSessionMemory: CLIENT_SESSION_MEGABYTES_MAX,
      settings: { initialWindowSize: STREAM_WINDOW_BYTES, enablePush: false },
      // Node passes `signal` on to the socket, although its types do not list the option.
      ...{ signal: this.#dialling?.signal },
    })
    this.#http2 = http2
    this.closed = new Promise(resolve => http2.once('close', resolve))
    this.opened = this.#opening()
    // Avoid an unhandled rejection if nobody awaits `opened`.
    this.opened.catch(() => {})
  }

  /** Whether the server responded in a protocol other than HTTP/2. */
  get isOtherProtocol(): boolean {
    return this.#isOtherProtocol
  }

  /** Whether the server closed the session without responding. */
  get isUnanswered(): boolean {
    return this.#http2.destroyed && !this.#isHttp2 && !this.#isOtherProtocol && !this.#isEndedHere
  }

  /**
   * Whether the session can carry a new call. Pings first if nothing was received recently.
   *
   * @throws the connection error if the session fails to open
   */
  async answers(): Promise<boolean> {
    await this.opened
    if (this.#isOver()) return false
    if (runningMs() - this.#receivedAt < PING_INTERVAL_MS || this.#hasReceived()) return true
    if (await this.#answersPing()) return true
    this.end(new Error(`${this.#authority} does not answer`))
    return false
  }

  /** Opens an HTTP/2 stream, or returns undefined if the session has ended. */
  open(headers: OutgoingHttpHeaders, keepsAlive: boolean): ClientHttp2Stream | undefined {
    if (this.#isOver()) return undefined
    const stream = this.#http2.request(headers)
    const destroy = stream.destroy.bind(stream)
    // Give each stream its own copy of a session error, because their outcomes can differ.
    stream.destroy = (error?: Error) => destroy(error && ownError(error))
    stream.prependListener('error', (error: Error) => {
      this.#detectOtherProtocol(error)
      // With TLS 1.3, a client learns only after the handshake that its certificate was rejected.
      if (!this.#isHttp2 && dialProblem(error) !== undefined) error.cause ??= notProcessed(this.#authority, error)
      const isLeftOut = (stream.id ?? 0) > this.#lastTaken
      if (stream.rstCode !== constants.NGHTTP2_REFUSED_STREAM && !isLeftOut) return
      const why = isLeftOut
        ? 'closed the connection before accepting the call'
        : 'refuses the call before it begins (REFUSED_STREAM)'
      error.cause ??= new NotProcessedError(`${this.#authority} ${why}`, { isRefused: true })
    })
    if (keepsAlive && ++this.#keepAliveStreams === 1 && this.#keepsAlive) this.#http2.ref()
    if (++this.#streams === 1) this.#scheduleCheck()
    stream.once('close', () => {
      if (keepsAlive && --this.#keepAliveStreams === 0) this.#http2.unref()
      if (--this.#streams === 0) this.#startIdleTimer()
    })
    return stream
  }

  /** Sets whether any stream may keep the process alive. */
  setKeepsAlive(keepsAlive: boolean): void {
    this.#keepsAlive = keepsAlive
    if (this.#keepAliveStreams === 0) return
    if (keepsAlive) this.#http2.ref()
    else this.#http2.unref()
  }

  end(reason: Error): void {
    this.#isEndedHere = true
    if (!this.#http2.destroyed) this.#http2.destroy(reason, constants.NGHTTP2_CANCEL)
    this.#dialling?.abort()
  }

  #opening(): Promise<void> {
    const http2 = this.#http2
    return new Promise((resolve, reject) => {
      const openTimeout = timeLimit(OPENING_MS, () => this.end(new Error('no answer')), UNREFERENCED)
      http2.once('connect', () => {
        openTimeout.cancel()
        this.#dialling = undefined
        // The session may have been destroyed before Node emitted `connect`. The `close` handler then rejects.
        if (http2.destroyed) return
        // Unref only once connected: nothing else keeps the process alive during the TLS handshake.
        http2.unref()
        http2.setLocalWindowSize(SESSION_WINDOW_BYTES)
        this.#receivedAt = runningMs()
        this.#startIdleTimer()
        resolve()
      })
      // On GOAWAY, Node.js leaves an idle session open, and the stopping server would wait for it.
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
        openTimeout.cancel()
        this.#timer?.cancel()
        reject(notConnected(this.#authority, undefined))
      })
    })
  }

  /** Whether the session accepts no new calls. In-flight calls may continue. */
  #isOver(): boolean {
    return this.#http2.closed || this.#http2.destroyed
  }

  /** Detects an HTTP/1.1 server, which either causes a protocol error or does not offer HTTP/2 in ALPN. */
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

  /**
   * Whether any bytes arrived since the last check. They prove liveness on a slow link, where a pong queues behind
   * records.
   */
  #hasReceived(): boolean {
    const bytes = this.#http2.destroyed ? this.#bytesReceived : this.#http2.socket.bytesRead
    if (bytes === this.#bytesReceived) return false
    this.#bytesReceived = bytes
    this.#receivedAt = runningMs()
    return true
  }

  /** Whether the node answers a ping. Concurrent callers share one ping. */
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

/** Creates the error for a call that could not connect. */
export function notConnected(authority: string, error: unknown): Error {
  const { message, isPermanent } = notProcessed(authority, error)
  return new Error(message, { cause: new NotProcessedError(message, { cause: error, isPermanent }) })
}

function notProcessed(authority: string, error: unknown): NotProcessedError {
  const problem = dialProblem(error)
  const { message = '', code = '' } = (error ?? {}) as { readonly message?: string; readonly code?: string }
  // A connection reset during the handshake may be transient.
  const isPermanent = problem !== undefined && code !== 'ECONNRESET'
  const why = problem ?? (message || 'the connection was closed')
  return new NotProcessedError(`no connection to ${authority}: ${why}`, { isPermanent })
}

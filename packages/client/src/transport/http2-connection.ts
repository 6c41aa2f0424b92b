/**
 * The HTTP/2 connection to one address. Opens a session on the first call, and a new one after that session is lost or
 * receives GOAWAY. In-flight calls stay on their session.
 */
import type { ClientHttp2Stream, OutgoingHttpHeaders } from 'node:http2'
import { allowLateIteration } from '@millrace/connect-stream'
import type { Credentials } from '@millrace/credentials'
import { Http2Session, notConnected } from './http2-session.ts'

/** An HTTP/2 connection that also implements connect-node's session manager interface. */
export class Http2Connection {
  readonly authority: string
  /** The explicit `:authority`. Node.js would omit the brackets of an IPv6 address, which brokers reject. */
  readonly #host: string
  readonly #credentials: Credentials
  /** The HTTP/2 session for new calls. */
  #session: Http2Session | undefined
  readonly #sessions = new Set<Http2Session>()
  /** The most recently opened HTTP/2 session, which may have ended. */
  #newest: Http2Session | undefined
  #keepsAlive = true

  constructor(url: string, credentials: Credentials) {
    const { origin, host } = new URL(url)
    this.authority = origin
    this.#host = host
    this.#credentials = credentials
  }

  /** Whether the server answered the latest connection in a protocol other than HTTP/2. */
  get isOtherProtocol(): boolean {
    return this.#newest?.isOtherProtocol === true
  }

  /** Whether the server closed the latest HTTP/2 session without responding. */
  get isUnanswered(): boolean {
    return this.#newest?.isUnanswered === true
  }

  /** Opens a stream for connect-node. The stream keeps the process alive while it is open. */
  async request(method: string, path: string, headers: OutgoingHttpHeaders): Promise<ClientHttp2Stream> {
    return allowLateIteration(await this.open({ ...headers, ':method': method, ':path': path }, true))
  }

  /**
   * Opens an HTTP/2 stream.
   * @throws Error caused by NotProcessedError if the node is unreachable
   */
  async open(headers: OutgoingHttpHeaders, keepsAlive: boolean): Promise<ClientHttp2Stream> {
    for (;;) {
      const session = await this.#usable()
      const stream = session.open({ ':authority': this.#host, ...headers }, keepsAlive)
      if (stream !== undefined) return stream
    }
  }

  /** Required by connect-node. Does nothing, because sessions track received bytes themselves. */
  notifyResponseByteRead(): void {}

  /** Sets whether any stream may keep the process alive. */
  setKeepsAlive(keepsAlive: boolean): void {
    if (keepsAlive === this.#keepsAlive) return
    this.#keepsAlive = keepsAlive
    for (const session of this.#sessions) session.setKeepsAlive(keepsAlive)
  }

  /** Ends all calls and the connection. The next call opens it again. */
  reset(reason: Error): void {
    for (const session of this.#sessions) session.end(reason)
    this.#session = undefined
  }

  async #usable(): Promise<Http2Session> {
    const known = this.#session
    if (known !== undefined && (await known.answers())) return known
    // A concurrent call may already have opened a new session.
    if (this.#session === known || this.#session === undefined) this.#session = this.#connect()
    const session = this.#session
    await session.opened
    return session
  }

  /**
   * Opens a session.
   * @throws Error caused by NotProcessedError if a TLS file has become unusable
   */
  #connect(): Http2Session {
    let session: Http2Session
    try {
      session = new Http2Session(this.authority, this.#credentials)
    } catch (error) {
      throw notConnected(this.authority, error)
    }
    session.setKeepsAlive(this.#keepsAlive)
    this.#newest = session
    this.#sessions.add(session)
    void session.closed.then(() => {
      this.#sessions.delete(session)
      if (this.#session === session) this.#session = undefined
    })
    return session
  }
}

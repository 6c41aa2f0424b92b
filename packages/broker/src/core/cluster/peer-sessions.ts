/** HTTP/2 connections to other nodes that may fail more than once. */
import type { ClientHttp2Stream, SecureClientSessionOptions } from 'node:http2'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { Http2SessionManager } from '@connectrpc/connect-node'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'

/**
 * All calls wait for a connection that is being opened. The system dials for two minutes, with pauses of up to one, and
 * waits for the handshake of TLS indefinitely. Long enough for a name whose first server does not answer.
 */
const OPENING_MS = 10_000

type Timing = NonNullable<ConstructorParameters<typeof Http2SessionManager>[1]> & { readonly openingMs?: number }

/**
 * A connection may emit two errors, for example if the server at an address in `cluster.nodes` does not speak HTTP/2.
 * The session manager stops listening after the first, and Node ends a process that has an unhandled error.
 */
export class PeerSessions extends Http2SessionManager {
  readonly #guarded = new WeakSet<object>()
  /** Node would let the socket of a destroyed session go on dialling, and the process with it. */
  #dialling: Duplex | undefined

  constructor(
    url: string,
    { openingMs = OPENING_MS, ...pings }: Timing,
    { createConnection = plainSocket }: Pick<SecureClientSessionOptions, 'createConnection'>,
  ) {
    super(url, pings, { createConnection: (...dial) => this.#watch(createConnection(...dial), openingMs) })
  }

  override abort(reason?: Error): void {
    super.abort(reason)
    this.#dialling?.destroy()
  }

  override async request(
    ...[method, path, headers, options]: Parameters<Http2SessionManager['request']>
  ): Promise<ClientHttp2Stream> {
    // Node omits the brackets of an IPv6 address, and the other node refuses such a request.
    const { host } = new URL(this.authority)
    const stream = await super.request(method, path, { ':authority': host, ...headers }, options)
    const { session } = stream
    if (session !== undefined && !this.#guarded.has(session)) {
      this.#guarded.add(session)
      // The first error has failed all calls of the connection.
      session.on('error', () => {})
    }
    return stream
  }

  #watch(socket: Duplex, openingMs: number): Duplex {
    const limit = setTimeout(() => {
      // With this code, calls count as not sent.
      socket.destroy(Object.assign(new Error(`no connection within ${openingMs} ms`), { code: 'EHOSTUNREACH' }))
    }, openingMs)
    const end = (): void => {
      clearTimeout(limit)
      if (this.#dialling === socket) this.#dialling = undefined
    }
    this.#dialling = socket
    return socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', end).once('close', end)
  }
}

function plainSocket({ hostname, port }: URL): Duplex {
  // A URL has an IPv6 address in brackets.
  return connect({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 80) })
}

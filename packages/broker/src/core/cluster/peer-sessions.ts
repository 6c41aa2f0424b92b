/** HTTP/2 sessions to other nodes, with a connect timeout and tolerance of repeated error events. */
import type { ClientHttp2Stream, SecureClientSessionOptions } from 'node:http2'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { Http2SessionManager } from '@connectrpc/connect-node'
import { allowLateIteration, CLIENT_SESSION_MEGABYTES_MAX } from '@millrace/connect-stream'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'

/**
 * Connect timeout. Without it, calls would block while the OS dials for two minutes, or indefinitely on a TLS
 * handshake. It is long enough for a DNS lookup whose first server does not respond.
 */
const OPENING_MS = 10_000

type Timing = NonNullable<ConstructorParameters<typeof Http2SessionManager>[1]> & { readonly openingMs?: number }

/**
 * A connection may emit two errors, for example if the server at an address in `cluster.nodes` does not speak HTTP/2.
 * The session manager stops listening after the first, and Node ends a process that has an unhandled error.
 */
export class PeerSessions extends Http2SessionManager {
  readonly #guarded = new WeakSet<object>()
  /**
   * The socket that is still connecting. Node lets it outlive a destroyed session, which would keep the process alive.
   */
  #dialling: Duplex | undefined

  constructor(
    url: string,
    { openingMs = OPENING_MS, ...pings }: Timing,
    { createConnection = plainSocket }: Pick<SecureClientSessionOptions, 'createConnection'>,
  ) {
    super(url, pings, {
      maxSessionMemory: CLIENT_SESSION_MEGABYTES_MAX,
      createConnection: (...dial) => this.#watch(createConnection(...dial), openingMs),
    })
  }

  override abort(reason?: Error): void {
    super.abort(reason)
    this.#dialling?.destroy()
  }

  override async request(
    ...[method, path, headers, options]: Parameters<Http2SessionManager['request']>
  ): Promise<ClientHttp2Stream> {
    // Set `:authority` explicitly: Node.js omits the brackets of an IPv6 address, and the peer rejects such a request.
    const { host } = new URL(this.authority)
    const stream = await super.request(method, path, { ':authority': host, ...headers }, options)
    const { session } = stream
    if (session !== undefined && !this.#guarded.has(session)) {
      this.#guarded.add(session)
      // Ignore further errors: the first one has already failed all calls on the connection.
      session.on('error', () => {})
    }
    return allowLateIteration(stream)
  }

  #watch(socket: Duplex, openingMs: number): Duplex {
    const limit = setTimeout(() => {
      // EHOSTUNREACH marks the pending calls as never sent, so they are safe to retry.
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
  // Strip the brackets that URLs put around IPv6 addresses.
  return connect({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 80) })
}

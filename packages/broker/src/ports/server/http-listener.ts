/**
 * Serves HTTP/1.1 and HTTP/2 on one port, with and without TLS. Owns the sockets: each has an error handler, counts
 * towards `connectionsMax`, and is closed by `close`, which waits for requests in flight first.
 */
import { createServer as createHttp1Server, type Server as Http1Server, type RequestListener } from 'node:http'
import { createServer as createHttp2Server, type Http2Server, type ServerHttp2Session } from 'node:http2'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { TlsAcceptor, type TlsFiles } from '@millrace/credentials'
import { clearInterval, clearTimeout, performance, setInterval, setTimeout } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import type { UnauthenticatedConnections } from '../../access/unauthenticated-connections.ts'
import { type Address, formatAddress } from '../../base/config/address.ts'
import type { NodeTls } from '../../base/config/node-tls.ts'
import { CallerLog } from '../../base/support/caller-log.ts'
import { socketOf } from '../../base/support/connection.ts'
import type { BrokerCounters } from '../../base/support/counters.ts'
import { http2Options, tuneSession } from '../../base/support/http2-limits.ts'
import type { NodeRequest, NodeResponse } from '../../base/support/node-http.ts'
import { isClosed } from '../../base/support/node-http.ts'
import { StartError } from '../../base/support/start-error.ts'
import { TimeSlices } from '../../base/support/yield-if-due.ts'
import { HandshakeFailures } from './handshake-failures.ts'
import { watchEnd } from './http1-ends.ts'
import { refusePlain } from './plain-refusal.ts'
import { sniffProtocol } from './protocol-sniffer.ts'

export interface ListenerOptions {
  /** The listener's name in `listen.<name>`, for messages. */
  readonly name: string
  readonly address: Address
  /** Undefined if the listener accepts only plaintext connections. */
  readonly tls: Pick<NodeTls, 'files' | 'mode'> | undefined
  readonly connectionsMax: number
  readonly streamsPerConnectionMax: number
  /** Tracks unauthenticated connections. Undefined if authentication is disabled. */
  readonly unauthenticated?: UnauthenticatedConnections | undefined
  readonly log: Logger
  readonly handle: (request: NodeRequest, response: NodeResponse) => void
  readonly counters?: Pick<BrokerCounters, 'connections'>
}

export interface Listener {
  /** The bound address, with the actual port if the configured one is 0. */
  readonly address: Address
  /**
   * Accepts no more connections, waits up to `graceMs` for requests in flight, then closes the remaining connections.
   */
  close(graceMs: number): Promise<void>
}

const SNIFF_TIMEOUT_MS = 10_000
const REPORT_INTERVAL_MS = 10_000
/**
 * TCP keep-alive detects vanished client machines after a minute of silence instead of the default two hours. The
 * client's kernel answers the probes, so a paused process keeps its connection.
 */
const KEEP_ALIVE = { keepAlive: true, keepAliveInitialDelay: 60_000 } as const

/** How long idle connections stay open at shutdown, so that a request already in transit is not lost. */
const LINGER_MS = 100

/** @throws StartError PORT_IN_USE, ADDRESS_UNAVAILABLE naming setting and address */
export async function listenHttp(options: ListenerOptions): Promise<Listener> {
  const { connectionsMax, log, tls } = options
  const sockets = new Set<Socket>()
  const sessions = new Set<ServerHttp2Session>()
  const draining = { now: false }
  const paced = { ...options, handle: inTimeSlices(options.handle) }
  const http1 = http1Server(paced, draining)
  const http2 = http2Server(paced, sessions)
  const count = (): void => {
    if (options.counters !== undefined) options.counters.connections = sockets.size
  }
  const serveHttp2 = (socket: Socket): void => {
    // The HTTP/2 session reads the bytes that protocol sniffing put back. Resuming the socket here would discard them.
    http2.emit('connection', socket)
    // The HTTP/2 session ignores the socket's `end`, so a killed client's streams would otherwise stay open.
    socket.once('end', () => socket.destroy())
  }
  const secured = (socket: TLSSocket): void => {
    socket.on('error', error => log.debug({ reason: error.message }, 'a connection failed'))
    if (socket.alpnProtocol === 'h2') serveHttp2(socket)
    else http1.emit('connection', socket)
  }
  const acceptor = tls && tlsAcceptor(tls.files, secured, log)
  const server = createServer({ allowHalfOpen: true, noDelay: true, ...KEEP_ALIVE }, socket => {
    sockets.add(socket)
    options.unauthenticated?.add(socket, sockets.size >= connectionsMax)
    count()
    socket.once('close', () => {
      sockets.delete(socket)
      count()
    })
    socket.on('error', error => log.debug({ reason: error.message }, 'a connection failed'))
    sniffProtocol(socket, SNIFF_TIMEOUT_MS, protocol => {
      if (protocol === 'tls' && acceptor !== undefined) acceptor.accept(socket)
      else if (tls?.mode === 'require') refusePlain(socket)
      else if (protocol === 'http2') serveHttp2(socket)
      else {
        http1.emit('connection', socket)
        socket.resume()
      }
    })
  })
  server.maxConnections = connectionsMax
  const drops = new CallerLog(log)
  server.on('drop', () => {
    drops.warn(
      { connectionsMax },
      `a connection to listen.${options.name} was refused: the connection limit is reached`,
    )
  })
  const address = await bind(server, options.name, options.address, log)
  return {
    address,
    close: graceMs => {
      draining.now = true
      return close(server, http1, http2, sockets, sessions, graceMs)
    },
  }
}

/**
 * Starts new calls for one time slice per event loop iteration, so that a burst does not hold up heartbeats and replication.
 * A call whose client has left meanwhile is dropped.
 */
function inTimeSlices(handle: ListenerOptions['handle']): ListenerOptions['handle'] {
  const slices = new TimeSlices()
  return (request, response) => {
    const turn = slices.yieldIfDue()
    const start = (): void => {
      if (!isClosed(response) && socketOf(request)?.destroyed === false) handle(request, response)
    }
    if (turn === undefined) start()
    else void turn.then(start)
  }
}

function tlsAcceptor(files: TlsFiles, secured: (socket: TLSSocket) => void, log: Logger): TlsAcceptor {
  const failures = new HandshakeFailures(log)
  const failed = (socket: Socket, error: Error): void => failures.note(socket, error)
  return new TlsAcceptor({ files, protocols: ['h2', 'http/1.1'], secured, failed })
}

function http1Server(options: ListenerOptions, draining: { readonly now: boolean }): Http1Server {
  const handle: RequestListener = (request, response) => {
    watchEnd(request, response)
    if (draining.now) response.setHeader('connection', 'close')
    options.handle(request, response)
  }
  const server = createHttp1Server(
    {
      requireHostHeader: true,
      headersTimeout: 10_000,
      requestTimeout: 60_000,
      keepAliveTimeout: 60_000,
      maxHeaderSize: 32_768,
      connectionsCheckingInterval: 5_000,
    },
    handle,
  )
  server.maxHeadersCount = 128
  // `Expect: 100-continue`: the handler requests the body only if it is not too long.
  server.on('checkContinue', handle)
  server.on('clientError', (_error, socket) => {
    if (socket.writable) socket.end('HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n')
    else socket.destroy()
  })
  // Node 24 starts enforcing request timeouts on `listening`. This server is handed sockets and never listens, so emit
  // the event manually.
  server.emit('listening')
  return server
}

function http2Server(options: ListenerOptions, sessions: Set<ServerHttp2Session>): Http2Server {
  const { log, handle, streamsPerConnectionMax } = options
  const server = createHttp2Server(http2Options(streamsPerConnectionMax), handle)
  server.on('session', session => {
    tuneSession(session)
    sessions.add(session)
    session.once('close', () => sessions.delete(session))
    session.on('error', error => log.debug({ reason: error.message }, 'an HTTP/2 session failed'))
  })
  server.on('sessionError', error => log.debug({ reason: String(error) }, 'an HTTP/2 session failed'))
  server.on('stream', stream => {
    stream.on('error', error => log.debug({ reason: error.message }, 'an HTTP/2 stream failed'))
  })
  return server
}

/**
 * Resolves when the server listens. Later errors are logged: they concern single connections, not the server.
 *
 * @param name of the setting, `listen.<name>`
 * @throws StartError PORT_IN_USE, ADDRESS_UNAVAILABLE
 */
export function bind(server: Server, name: string, address: Address, log: Pick<Logger, 'warn'>): Promise<Address> {
  return new Promise((resolve, reject) => {
    server.once('error', error => reject(bindError(error, name, address)))
    server.listen({ host: address.host, port: address.port, exclusive: true }, () => {
      server.removeAllListeners('error')
      logFailedAccepts(server, log)
      resolve({ host: address.host, port: (server.address() as AddressInfo).port })
    })
  })
}

/** Logs accept errors, such as running out of file descriptors. They are not fatal: the next accept may succeed. */
function logFailedAccepts(server: Server, log: Pick<Logger, 'warn'>): void {
  let reportedMs = Number.NEGATIVE_INFINITY
  server.on('error', error => {
    // Rate-limit the log: without free descriptors, the error repeats on every event loop iteration.
    if (performance.now() - reportedMs < REPORT_INTERVAL_MS) return
    reportedMs = performance.now()
    log.warn({ reason: error.message }, 'a connection could not be accepted')
  })
}

function bindError(error: Error, name: string, address: Address): StartError {
  const code = 'code' in error ? error.code : undefined
  const text = formatAddress(address)
  if (code === 'EADDRINUSE') {
    return new StartError('PORT_IN_USE', `listen.${name}: port ${address.port} on ${address.host} is in use`, error)
  }
  return new StartError('ADDRESS_UNAVAILABLE', `listen.${name}: cannot listen on ${text}: ${error.message}`, error)
}

async function close(
  server: Server,
  http1: Http1Server,
  http2: Http2Server,
  sockets: Set<Socket>,
  sessions: Set<ServerHttp2Session>,
  graceMs: number,
): Promise<void> {
  const started = performance.now()
  const closed = new Promise<void>(resolve => server.close(() => resolve()))
  // Sends GOAWAY: open streams may finish, new ones are refused.
  for (const session of sessions) session.close()
  const idle = setInterval(() => {
    if (performance.now() - started >= LINGER_MS) http1.closeIdleConnections()
  }, 20)
  const timer = setTimeout(() => {
    for (const session of sessions) session.destroy()
    for (const socket of sockets) socket.destroy()
  }, graceMs)
  await closed
  clearInterval(idle)
  clearTimeout(timer)
  http1.close()
  http2.close()
}

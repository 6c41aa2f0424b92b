/** The Kafka listener, with or without TLS. Connections accepted during startup wait until the node serves. */
import { createServer, type Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { detectTls, presentedBy, TlsAcceptor } from '@millrace/credentials'
import { filesLimit } from '@millrace/log-store'
import { clearInterval, performance, setInterval, sleep } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import type { AccessControl } from '../../access/access-control.ts'
import { UnauthenticatedConnections } from '../../access/unauthenticated-connections.ts'
import type { Address } from '../../base/config/address.ts'
import type { NodeTls } from '../../base/config/node-tls.ts'
import type { BrokerCounters } from '../../base/support/counters.ts'
import { HandshakeFailures } from '../server/handshake-failures.ts'
import { bind } from '../server/http-listener.ts'
import { ConnectionLog } from './connection/connection-log.ts'
import { Login } from './connection/login.ts'
import { TIME_LIMITS } from './connection/time-limits.ts'
import type { KafkaNode } from './kafka-call.ts'
import { KafkaConnection } from './kafka-connection.ts'

export interface KafkaListenerOptions {
  readonly address: Address
  readonly tls: Pick<NodeTls, 'files' | 'mode'> | undefined
  readonly connectionsMax: number
  /** Whether clients must authenticate (`auth.enabled`). */
  readonly needsLogin: boolean
  readonly counters: Pick<BrokerCounters, 'kafkaConnections'>
  readonly log: Logger
}

export interface KafkaListener {
  /** The bound address, with the actual port if the configured one is 0. */
  readonly address: Address
  serve(node: KafkaNode, control: AccessControl): void
  /** Accepts no more connections, and waits up to `graceMs` for requests in flight. */
  close(graceMs: number): Promise<void>
}

/** Timeout for a new connection's first byte. */
const FIRST_BYTE_MS = 10_000
/** Idle connections are closed after this time; clients reconnect on demand. */
const IDLE_MS = 600_000
/** Fraction of the process's file descriptor limit available for Kafka connections. */
const FILES_SHARE = 1 / 4
const CLOSE_CHECK_MS = 10

/** @throws StartError PORT_IN_USE, ADDRESS_UNAVAILABLE */
export async function listenKafka(options: KafkaListenerOptions): Promise<KafkaListener> {
  const { tls, log, counters } = options
  const served = Promise.withResolvers<readonly [KafkaNode, AccessControl]>()
  /** The accepted TCP sockets, underneath any TLS layer. */
  const sockets = new Set<Socket>()
  const connections = new Set<KafkaConnection>()
  const unauthenticated = options.needsLogin ? new UnauthenticatedConnections() : undefined
  const logs = { known: new ConnectionLog(log), unauthenticated: new ConnectionLog(log) }
  const failures = new HandshakeFailures(log)
  const begin = async (socket: Socket): Promise<void> => {
    const [node, control] = await served.promise
    if (socket.destroyed) return
    const presented = socket instanceof TLSSocket ? presentedBy(socket) : ({ type: 'none' } as const)
    const sender = { address: socket.remoteAddress ?? '', presented, connection: socket }
    const login = new Login(control, sender, () => unauthenticated?.markKnown(socket))
    const connection = new KafkaConnection(socket, node, login, logs)
    connections.add(connection)
    socket.once('close', () => connections.delete(connection))
  }
  const acceptor =
    tls &&
    new TlsAcceptor({
      files: tls.files,
      protocols: [],
      secured: socket => {
        socket.on('error', error => log.debug({ reason: error.message }, 'a Kafka connection failed'))
        socket.pause()
        void begin(socket)
      },
      failed: (socket, error) => failures.note(socket, error),
    })
  const server = createServer({ noDelay: true, keepAlive: true }, socket => {
    sockets.add(socket)
    counters.kafkaConnections = sockets.size
    socket.once('close', () => {
      sockets.delete(socket)
      counters.kafkaConnections = sockets.size
    })
    unauthenticated?.add(socket, sockets.size >= server.maxConnections)
    socket.on('error', error => log.debug({ reason: error.message }, 'a Kafka connection failed'))
    socket.setTimeout(IDLE_MS, () => socket.destroy())
    detectTls(socket, FIRST_BYTE_MS, isTls => {
      if (isTls && acceptor !== undefined) acceptor.accept(socket)
      else if (isTls || tls?.mode === 'require') {
        const asked = isTls
          ? 'TLS, and this node has no certificate (tls.cert)'
          : 'a plain connection, and this port takes TLS only'
        logs.unauthenticated.warn(socket.remoteAddress, `a Kafka client was refused: it asked for ${asked}`)
        socket.destroy()
      } else void begin(socket)
    })
  })
  server.maxConnections = Math.min(options.connectionsMax, Math.max(1, Math.floor(filesLimit() * FILES_SHARE)))
  const address = await bind(server, 'kafka', options.address, log)
  const checks = setInterval(() => {
    const nowMs = performance.now()
    for (const connection of connections) connection.checkProgress(nowMs)
  }, TIME_LIMITS.checkMs)
  return {
    address,
    serve: (node, control) => served.resolve([node, control]),
    close: async graceMs => {
      clearInterval(checks)
      const closed = new Promise<void>(resolve => server.close(() => resolve()))
      const untilMs = performance.now() + graceMs
      while (performance.now() < untilMs && [...connections].some(({ isBusy }) => isBusy)) await sleep(CLOSE_CHECK_MS)
      for (const socket of sockets) socket.destroy()
      await closed
    },
  }
}

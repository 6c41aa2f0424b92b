/**
 * The peer port of a node with TLS. Accepts connections from nodes of this cluster, and refuses others before reading
 * any call. Plaintext connections are accepted unless the mode is `require`.
 */
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { detectTls, presentedBy, TlsAcceptor } from '@millrace/credentials'
import type { PeerIdentity } from '../../wire/handshake.ts'
import { type CheckedSecurity, refusePresented } from './peer-security.ts'
import { refuseConnection } from './refused-connection.ts'

export interface PeerListenerOptions {
  readonly self: PeerIdentity
  readonly security: CheckedSecurity
  /** Called with an accepted socket, after any TLS handshake, to start HTTP/2 on it. */
  readonly accepted: (socket: Socket) => void
  readonly refused: (reason: string) => void
}

const FIRST_BYTE_MS_MAX = 10_000

export class PeerListener {
  readonly #options: PeerListenerOptions
  readonly #server: Server
  readonly #acceptor: TlsAcceptor
  readonly #sockets = new Set<Socket>()

  constructor(options: PeerListenerOptions) {
    this.#options = options
    this.#server = createServer({ noDelay: true }, socket => this.#take(socket))
    this.#acceptor = new TlsAcceptor({
      files: options.security.files,
      protocols: ['h2'],
      secured: socket => this.#checkCertificate(socket),
      failed: (_socket, error) => options.refused(`no TLS connection could be made: ${tlsReason(error)}`),
    })
  }

  /** @returns the bound port */
  listen(host: string, port: number): Promise<number> {
    const server = this.#server
    return new Promise((resolve, reject) => {
      server.once('error', reject)
      server.listen({ host, port }, () => {
        server.off('error', reject)
        // Accept errors, such as running out of file descriptors, are not fatal: the next connection may succeed.
        server.on('error', error => this.#options.refused(`a connection cannot be accepted: ${error.message}`))
        resolve((server.address() as AddressInfo).port)
      })
    })
  }

  /** Stops accepting connections, and destroys the remaining ones once `callsEnded` resolves. */
  async close(callsEnded: Promise<void>): Promise<void> {
    const closed = new Promise<void>(resolve => this.#server.close(() => resolve()))
    await callsEnded
    for (const socket of this.#sockets) socket.destroy()
    await closed
  }

  #take(socket: Socket): void {
    const { self, security, accepted } = this.#options
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    // Socket errors need no handling here, because the socket's user sees it close.
    socket.on('error', () => undefined)
    detectTls(socket, FIRST_BYTE_MS_MAX, isTls => {
      if (isTls) this.#acceptor.accept(socket)
      else if (security.mode !== 'require') accepted(socket)
      else {
        this.#refuse(
          socket,
          `connects without TLS, which node ${self.nodeId} requires: set tls.cert there, and tls.mode to dial or require`,
        )
      }
    })
  }

  #checkCertificate(socket: TLSSocket): void {
    const { self, accepted } = this.#options
    // TLS socket errors need no handling here, because the HTTP/2 session sees the socket close.
    socket.on('error', () => undefined)
    const reason = refusePresented(self.clusterId, presentedBy(socket))
    if (reason === undefined) accepted(socket)
    else this.#refuse(socket, reason)
  }

  #refuse(socket: Socket, reason: string): void {
    const whole = `${socket.remoteAddress ?? 'a caller'} ${reason}`
    this.#options.refused(whole)
    refuseConnection(socket, whole)
  }
}

/** Extracts the human-readable reason from an OpenSSL error. */
function tlsReason(error: Error): string {
  return 'reason' in error ? String(error.reason) : error.message
}

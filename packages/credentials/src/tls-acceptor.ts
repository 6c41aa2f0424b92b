/**
 * Performs TLS handshakes for a listener whose port also receives plain connections. It owns no port: the listener
 * passes in the sockets that start with TLS.
 */
import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { TlsFiles } from './tls-files.ts'

export interface TlsAcceptorOptions {
  readonly files: TlsFiles
  /** ALPN protocols, in order of preference. */
  readonly protocols: readonly string[]
  /** Called after a successful handshake. The callback must check the client certificate if it needs one. */
  readonly secured: (socket: TLSSocket) => void
  /** Called when a handshake fails, for example because the peer does not trust this node's certificate. */
  readonly failed: (socket: Socket, error: Error) => void
}

const HANDSHAKE_MS_MAX = 10_000

export class TlsAcceptor {
  readonly #server: Server

  constructor({ files, protocols, secured, failed }: TlsAcceptorOptions) {
    const server = createServer({
      ...files.material,
      minVersion: 'TLSv1.2',
      ALPNProtocols: [...protocols],
      // Request a client certificate but do not require one: callers may use a token or need no authentication.
      requestCert: true,
      rejectUnauthorized: false,
      handshakeTimeout: HANDSHAKE_MS_MAX,
    })
    server.on('secureConnection', secured)
    server.on('tlsClientError', (error, socket) => {
      failed(socket, error)
      socket.destroy()
    })
    files.onChange(() => server.setSecureContext({ ...files.material, minVersion: 'TLSv1.2' }))
    this.#server = server
  }

  /** Takes over a socket whose first bytes begin a handshake. */
  accept(socket: Socket): void {
    // Disallow half-open sockets, or a client that half-closes during the TLS handshake would hold the connection until
    // it times out.
    socket.allowHalfOpen = false
    this.#server.emit('connection', socket)
  }
}

/** The first byte of every TLS handshake. No HTTP request starts with it. */
const HANDSHAKE = 0x16

/**
 * Waits for the first byte and puts it back. The socket is paused when `done` is called.
 *
 * @param done not called if the connection ends, fails or sends nothing for `timeoutMs`; the socket is destroyed then
 */
export function detectTls(socket: Socket, timeoutMs: number, done: (isTls: boolean) => void): void {
  const timer = setTimeout(() => socket.destroy(), timeoutMs)
  const stop = (): void => {
    clearTimeout(timer)
    socket.off('data', onData)
    socket.off('end', onEnd)
    socket.off('close', stop)
  }
  const onEnd = (): void => {
    stop()
    socket.destroy()
  }
  const onData = (bytes: Buffer): void => {
    stop()
    socket.pause()
    socket.unshift(bytes)
    done(bytes[0] === HANDSHAKE)
  }
  socket.on('data', onData)
  socket.once('end', onEnd)
  socket.once('close', stop)
}

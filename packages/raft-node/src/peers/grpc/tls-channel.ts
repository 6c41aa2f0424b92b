/**
 * Custom grpc-js channel credentials for TLS to one node. The built-in ones do not reload renewed certificates, send IP
 * addresses as server names, and reduce errors to a text that hides the cause.
 */

import type { Socket } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import { CallCredentials, ChannelCredentials, type experimental, credentials as plain } from '@grpc/grpc-js'
import { type CertifiedNode, type Credentials, dialProblem } from '@millrace/credentials'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { CheckedSecurity } from './server/peer-security.ts'

/** The channel credentials with which this node dials `node`. */
export function channelCredentials(security: CheckedSecurity | undefined, node: CertifiedNode): ChannelCredentials {
  if (security === undefined || security.mode === 'accept') return plain.createInsecure()
  return new TlsChannelCredentials(security.credentials.forNode(node))
}

/**
 * Wraps a socket in TLS if the credentials require it, for calls that bypass grpc-js.
 * @throws Error if the handshake fails
 */
export async function secured(socket: Socket, credentials: ChannelCredentials): Promise<Socket> {
  return credentials instanceof TlsChannelCredentials ? await credentials.secure(socket) : socket
}

const HANDSHAKE_MS_MAX = 2_000

class TlsChannelCredentials extends ChannelCredentials {
  readonly #credentials: Credentials

  constructor(credentials: Credentials) {
    super()
    this.#credentials = credentials
  }

  secure(socket: Socket): Promise<TLSSocket> {
    return secure(socket, this.#credentials)
  }

  override _isSecure(): boolean {
    return true
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other
  }

  override _createSecureConnector(
    _target: unknown,
    _options: unknown,
    callCredentials: CallCredentials = CallCredentials.createEmpty(),
  ): experimental.SecureConnector {
    return {
      connect: async socket => ({ socket: await this.secure(socket), secure: true }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => callCredentials,
      destroy: () => undefined,
    }
  }
}

/**
 * Performs the client's TLS handshake.
 * @throws Error with the cause and a remedy
 */
function secure(socket: Socket, credentials: Credentials): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const secured = connect({ socket, ...credentials.dialOptions, minVersion: 'TLSv1.2', ALPNProtocols: ['h2'] })
    const timer = setTimeout(() => secured.destroy(new Error('no TLS handshake in time')), HANDSHAKE_MS_MAX)
    secured.once('secureConnect', () => {
      clearTimeout(timer)
      resolve(secured)
    })
    secured.once('close', () => {
      clearTimeout(timer)
      reject(new Error('the connection was closed during the TLS handshake'))
    })
    // This listener stays after the handshake to absorb later socket errors, which the HTTP/2 session reports.
    secured.on('error', error => reject(new Error(dialProblem(error) ?? error.message, { cause: error })))
  })
}

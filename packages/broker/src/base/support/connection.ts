/** The connection of a request: who is at its other end. Looked up once for each connection. */
import type { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { type Presented, presentedBy } from '@millrace/credentials'
import type { NodeRequest } from './node-http.ts'

const known = new WeakMap<object, Presented>()
const NOTHING: Presented = { type: 'none' }

/** Emits `close`, and may have done so if it is `destroyed`. */
export type Connection = EventEmitter & { readonly destroyed?: boolean }

/** The same object for all requests of a connection. */
export function connectionOf(request: NodeRequest): Connection {
  if (!('stream' in request)) return request.socket
  return request.stream.session ?? request.stream
}

/** The certificate that the caller presented. */
export function presentedOn(request: NodeRequest): Presented {
  const connection = connectionOf(request)
  let presented = known.get(connection)
  if (presented === undefined) {
    const socket = socketOf(request)
    presented = socket instanceof TLSSocket ? presentedBy(socket) : NOTHING
    known.set(connection, presented)
  }
  return presented
}

/** `https` if this node encrypts the connection. */
export function schemeOf(request: NodeRequest): 'http' | 'https' {
  return socketOf(request) instanceof TLSSocket ? 'https' : 'http'
}

/** '' once the connection is closed. */
export function remoteAddressOf(request: NodeRequest): string {
  return socketOf(request)?.remoteAddress ?? ''
}

/** For HTTP/2 this is a proxy, for which `in` does not work. Undefined once the connection is closed. */
export function socketOf(request: NodeRequest): Socket | undefined {
  if (!('stream' in request)) return request.socket
  const { session } = request.stream
  return session === undefined || session.destroyed ? undefined : session.socket
}

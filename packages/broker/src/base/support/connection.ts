/** Looks up a request's connection and its peer. The client certificate is cached per connection. */
import type { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { type Presented, presentedBy } from '@millrace/credentials'
import type { NodeRequest } from './node-http.ts'

const known = new WeakMap<object, Presented>()
const NOTHING: Presented = { type: 'none' }

/** A socket or HTTP/2 session. If `destroyed` is set, its `close` event may already have fired. */
export type Connection = EventEmitter & { readonly destroyed?: boolean }

/** Returns an object that identifies the connection: all requests on it get the same one. */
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

/** The caller's IP address, or '' once the connection is closed. */
export function remoteAddressOf(request: NodeRequest): string {
  return socketOf(request)?.remoteAddress ?? ''
}

/**
 * The request's socket, or undefined once an HTTP/2 session is closed. For HTTP/2 it is a proxy that does not support
 * `in`.
 */
export function socketOf(request: NodeRequest): Socket | undefined {
  if (!('stream' in request)) return request.socket
  const { session } = request.stream
  return session === undefined || session.destroyed ? undefined : session.socket
}

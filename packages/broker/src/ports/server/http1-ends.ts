/**
 * Works around Node's HTTP/1.1 server: closes pipelined responses with their socket, and drains a rejected request's
 * body before disconnecting.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'

/** How long to keep reading a rejected request's body before destroying the connection. */
const LINGER_MS = 5_000

/** Responses that wait for earlier ones of their connection. */
const pipelined = new WeakMap<Socket, Set<ServerResponse>>()

export function watchEnd(request: IncomingMessage, response: ServerResponse): void {
  if (response.socket === null) closeWithSocket(request.socket, response)
  response.prependListener('finish', () => {
    if (!request.complete) lingerAtClose(request.socket)
  })
}

/**
 * Emits `close` on pipelined responses when their socket closes. Some Node releases omit it, and handlers would leak
 * memory.
 */
function closeWithSocket(socket: Socket, response: ServerResponse): void {
  const waiting = pipelined.get(socket) ?? new Set()
  if (!pipelined.has(socket)) {
    pipelined.set(socket, waiting)
    socket.once('close', () => {
      for (const each of waiting) if (!each.destroyed) each.destroy().emit('close')
    })
  }
  waiting.add(response)
  response.once('socket', () => waiting.delete(response))
}

/**
 * Node closes a connection with `destroySoon` after its last response. If the client is still sending, the system then resets
 * the connection, and the client loses the response.
 */
function lingerAtClose(socket: Socket): void {
  socket.destroySoon = () => {
    const timer = setTimeout(() => socket.destroy(), LINGER_MS)
    socket.once('close', () => clearTimeout(timer))
    socket.end()
  }
}

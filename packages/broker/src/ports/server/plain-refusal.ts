/** Answers plain connections to a port that takes TLS only. */
import type { Socket } from 'node:net'
import { errorToJson } from '@connectrpc/connect/protocol-connect'
import { MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { toConnectError } from '../../base/support/connect-error.ts'
import { errorBody } from '../http/http-error.ts'

/** How long to drain the request. Closing with unread input would reset the connection and lose the response. */
const LINGER_MS = 2_000

/**
 * Responds in HTTP/1.1 even to HTTP/2 clients, which then fall back to it. The error body suits both Connect and plain
 * HTTP clients.
 */
export function refusePlain(socket: Socket): void {
  const error = new MillraceError('INVALID_ARGUMENT', 'this port takes TLS only: use https:// instead of http://')
  const body = `${JSON.stringify({ ...(errorToJson(toConnectError(error), undefined) as object), ...errorBody(error) })}\n`
  const head = [
    'HTTP/1.1 400 Bad Request',
    'content-type: application/json; charset=utf-8',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
  ]
  const timer = setTimeout(() => socket.destroy(), LINGER_MS)
  socket.once('close', () => clearTimeout(timer))
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`)
  socket.resume()
}

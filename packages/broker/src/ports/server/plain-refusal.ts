/** Answers plain connections to a port that takes TLS only. */
import type { Socket } from 'node:net'
import { errorToJson } from '@connectrpc/connect/protocol-connect'
import { MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { toConnectError } from '../../base/support/connect-error.ts'
import { errorBody } from '../http/http-error.ts'

/** Time for the rest of the request, which must be read: otherwise the system discards the answer. */
const LINGER_MS = 2_000

/**
 * In HTTP/1.1, also for clients that began with HTTP/2: they see that this is no HTTP/2, and try HTTP/1.1. The body is
 * one for Connect clients and for the plain routes.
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

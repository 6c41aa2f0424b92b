/**
 * Responds to every call on a refused connection with the reason, so that the caller can report it. Only the call's
 * headers are read.
 */

import { performServerHandshake } from 'node:http2'
import type { Socket } from 'node:net'
import { status as StatusCode } from '@grpc/grpc-js'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'

/** How long a refused connection stays open for the caller to read the reason. */
const OPEN_MS_MAX = 1_000

export function refuseConnection(socket: Socket, reason: string): void {
  const timer = setTimeout(() => socket.destroy(), OPEN_MS_MAX)
  socket.once('close', () => clearTimeout(timer))
  const session = performServerHandshake(socket, { settings: { maxConcurrentStreams: 1, initialWindowSize: 0 } })
  // Nothing depends on a refused connection, so any error simply destroys it.
  session.on('error', () => socket.destroy())
  session.on('stream', stream => {
    stream.on('error', () => socket.destroy())
    const answer = {
      ':status': 200,
      'content-type': 'application/grpc',
      'grpc-status': StatusCode.FAILED_PRECONDITION,
      'grpc-message': encodeURI(reason),
    }
    stream.respond(answer, { endStream: true })
  })
}

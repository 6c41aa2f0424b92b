/**
 * HTTP/2 flow-control windows for grpc-js.
 *
 * Work-around for @grpc/grpc-js 1.14.7: its clients obey `grpc-node.flow_control_window`, but its servers ignore it and
 * give every stream and connection 64 KiB, which limits a follower to one window per round trip. The work-around uses
 * two private members: `commonServerOptions`, the settings of each underlying http2 server, and `_setupHandlers`, which
 * sees each http2 server before it listens. `flow-control.test.ts` fails once an unpatched server grants the large
 * window; this file can then be removed.
 */
import type { Http2Server, ServerHttp2Session } from 'node:http2'
import type { ChannelOptions, Server } from '@grpc/grpc-js'

/** HTTP/2 flow-control window of each stream and each connection, in bytes. */
export const FLOW_CONTROL_WINDOW_BYTES: number = 8 * 1024 * 1024

interface PrivateServer {
  commonServerOptions?: { settings?: { initialWindowSize?: number } }
  _setupHandlers?: (this: Server, server: Http2Server, interceptors: unknown) => void
}

/** Channel options that set a client's flow-control window. */
export function clientWindow(): ChannelOptions {
  return { 'grpc-node.flow_control_window': FLOW_CONTROL_WINDOW_BYTES }
}

/**
 * Sets a server's flow-control window. Call before `bindAsync`.
 *
 * @throws Error if this version of grpc-js lacks the private members that the work-around needs
 */
export function widenServerWindow(server: Server, bytes: number = FLOW_CONTROL_WINDOW_BYTES): void {
  const inner = server as unknown as PrivateServer
  const setup = inner._setupHandlers
  if (inner.commonServerOptions === undefined || setup === undefined) {
    throw new Error('flow-control.ts does not fit this version of @grpc/grpc-js')
  }
  inner.commonServerOptions.settings = { ...inner.commonServerOptions.settings, initialWindowSize: bytes }
  inner._setupHandlers = function (this: Server, http2Server, interceptors): void {
    http2Server.on('session', (session: ServerHttp2Session) => session.setLocalWindowSize(bytes))
    setup.call(this, http2Server, interceptors)
  }
}

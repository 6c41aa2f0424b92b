/**
 * The Node.js transport: the Connect protocol over HTTP/2, falling back to HTTP/1.1 for proxies that need it. It uses
 * no transport compression, since the producer compresses values.
 */
import { createConnectTransport } from '@connectrpc/connect-node'
import { Credentials } from '@millrace/credentials'
import type { Wire } from './connection.ts'
import { Http2Connection } from './http2-connection.ts'
import { http2Transport } from './http2-transport.ts'
import { ProtocolChoice } from './protocol-choice.ts'
import { withSharedAppends } from './shared-appends.ts'

/** Maximum message size: enough for a few record sets plus overhead. */
const MESSAGE_BYTES_MAX = 16 * 1_048_576

export function nodeDial(url: string, credentials: Credentials = new Credentials()): Wire {
  const connection = new Http2Connection(url, credentials)
  const common = { baseUrl: url, acceptCompression: [], readMaxBytes: MESSAGE_BYTES_MAX }
  const http2 = http2Transport({
    baseUrl: url,
    connection,
    messageBytesMax: MESSAGE_BYTES_MAX,
    other: createConnectTransport({ ...common, httpVersion: '2', sessionManager: connection }),
  })
  const agent = credentials.agent(url, { keepAlive: true })
  const http1 = createConnectTransport({ ...common, httpVersion: '1.1', nodeOptions: { agent } })
  const choice = new ProtocolChoice(url, { connection, http2: withSharedAppends(http2), http1 })
  return {
    transport: choice,
    isOneWay: () => choice.isHttp1,
    setKeepsAlive: keepsAlive => connection.setKeepsAlive(keepsAlive),
    reset(reason) {
      connection.reset(reason)
      agent.destroy()
    },
  }
}

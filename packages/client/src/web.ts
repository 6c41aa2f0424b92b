/**
 * The Millrace SDK for browsers, over fetch: appends are unary calls, reads are streams of records that the broker has
 * decoded (so zstd needs no decoder here), one stream for all partitions of a read: over HTTP/1.1 a browser opens six
 * connections to a host, for all tabs together. There are no workers of consumer groups, whose streams a browser cannot
 * open. Everything else is as in Node.
 */
import { createConnectTransport } from '@connectrpc/connect-web'
import { MillraceError } from '@millrace/record'
import { Client } from './client.ts'
import { type ConnectOptions, resolveOptions, type Target, targetOf } from './client-options.ts'
import { noConsumption } from './features/groups/consumer/no-consumption.ts'
import type { Wire } from './transport/connection.ts'

export * from './api.ts'

/**
 * A client of a cluster. Connects when first used. The broker must allow this page's origin (`http.allowedOrigins`).
 *
 * @param target URL or URLs of any nodes
 * @throws INVALID_ARGUMENT naming the URL or option; UNSUPPORTED for compression and tls
 */
export function connect(target: Target, options: ConnectOptions = {}): Client {
  const { urls, dial } = targetOf(target)
  const resolved = resolveOptions(options, target)
  if (resolved.compression !== 'none') {
    throw new MillraceError('UNSUPPORTED', `compression ${resolved.compression}: there is none in browsers`)
  }
  if (options.tls !== undefined) {
    throw new MillraceError('UNSUPPORTED', 'option tls: a browser has certificates of its own; leave tls out')
  }
  const platform = {
    dial: dial ?? webDial,
    token: options.token,
    tracing: options.tracing,
    appendStream: undefined,
    reads: 'records',
    consumeTopic: noConsumption,
    consumeTopics: () => {
      throw new MillraceError('UNSUPPORTED', 'browsers cannot consume as a member of a group')
    },
    memberName: '',
    fewConnections: true,
  } as const
  return new Client(urls, resolved, platform)
}

function webDial(url: string): Wire {
  const transport = createConnectTransport({ baseUrl: url, useBinaryFormat: true, fetch: fetchWithoutRedirects })
  // Connections are the browser's; calls end by their own signals.
  return { transport, reset: () => {} }
}

/** Connect asks for `redirect: 'error'`, which the fetch of Cloudflare's Workers refuses. */
const fetchWithoutRedirects: typeof fetch = async (url, init) => {
  const response = await fetch(url, { ...init, redirect: 'manual' })
  // Browsers hide the status of a redirect.
  if (response.status === 0 || (response.status >= 300 && response.status < 400))
    throw new TypeError(`${url} answers with a redirect`)
  return response
}

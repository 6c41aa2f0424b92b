/**
 * The Millrace SDK for browsers, built on `fetch`. It differs from the Node SDK in these ways:
 *
 * - Appends are unary calls.
 * - The broker decodes records for reads, so no zstd decoder is needed.
 * - A read uses one stream for all partitions, since browsers allow six HTTP/1.1 connections per host across all tabs.
 * - Consumer group workers are unavailable, because they need bidirectional streams.
 */
import { createConnectTransport } from '@connectrpc/connect-web'
import { MillraceError } from '@millrace/record'
import { Client } from './client.ts'
import { type ConnectOptions, resolveOptions, type Target, targetOf } from './client-options.ts'
import { noConsumption } from './features/groups/consumer/no-consumption.ts'
import type { Wire } from './transport/connection.ts'

export * from './api.ts'

/**
 * Creates a client for a cluster. The client connects on first use. The broker must allow this page's origin
 * (`http.allowedOrigins`).
 *
 * @param target one or more node URLs
 * @throws INVALID_ARGUMENT naming the URL or option; UNSUPPORTED for `compression` and `tls`
 */
export function connect(target: Target, options: ConnectOptions = {}): Client {
  const { urls, dial } = targetOf(target)
  const resolved = resolveOptions(options, target)
  if (resolved.compression !== 'none') {
    throw new MillraceError('UNSUPPORTED', `compression ${resolved.compression}: not available in browsers`)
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
  // The browser owns the connections, so there is nothing to reset. Calls end through their own signals.
  return { transport, reset: () => {} }
}

/** Rejects redirects manually, because Cloudflare Workers do not support Connect's `redirect: 'error'`. */
const fetchWithoutRedirects: typeof fetch = async (url, init) => {
  const response = await fetch(url, { ...init, redirect: 'manual' })
  // Browsers hide the status of a redirect.
  if (response.status === 0 || (response.status >= 300 && response.status < 400))
    throw new TypeError(`${url} answers with a redirect`)
  return response
}

/**
 * The Millrace SDK for Node: append, read, observe.
 *
 * @example
 * const client = connect(['http://127.0.0.1:7070'])
 * const orders = client.topic('orders', { value: json<Order>() })
 * await orders.append({ key: 'c-42', value: order })
 */
import { hostname } from 'node:os'
import { MillraceError, zstdSupported } from '@millrace/record'
import { Client } from './client.ts'
import { type ConnectOptions, resolveOptions, type Target, targetOf } from './client-options.ts'
import { consumeTopic, consumeTopics } from './consume-topics.ts'
import { AppendStreamLink } from './links/append-stream.ts'
import { nodeCredentials } from './transport/node-credentials.ts'
import { nodeDial } from './transport/node-dial.ts'

export { type StreamTokenOptions, signStreamToken } from '@millrace/credentials/sign-stream-token'
export * from './api.ts'

/**
 * Creates a client for a cluster. The client connects on first use.
 *
 * @param target one or more node URLs (give several in case a node is down), or an in-process broker
 * @example
 * await using client = connect('http://127.0.0.1:7070')
 * const orders = client.topic('orders', { value: json<Order>() })
 * @throws INVALID_ARGUMENT naming the URL or option; UNSUPPORTED if this Node version lacks the chosen compression
 */
export function connect(target: Target, options: ConnectOptions = {}): Client {
  const { urls, dial } = targetOf(target)
  const resolved = resolveOptions(options, target)
  if (resolved.compression === 'zstd' && !zstdSupported) {
    const message = `option compression: zstd needs Node 22.15 or newer, and this is ${process.version}`
    throw new MillraceError('UNSUPPORTED', message)
  }
  const credentials = nodeCredentials({ urls, dial }, options.tls)
  const platform = {
    dial: dial ?? (url => nodeDial(url, credentials)),
    token: options.token,
    tracing: options.tracing,
    appendStream: (...link: ConstructorParameters<typeof AppendStreamLink>) => new AppendStreamLink(...link),
    reads: 'frames',
    consumeTopic,
    consumeTopics,
    memberName: `${hostname()}:${process.pid}`,
    fewConnections: false,
  } as const
  return new Client(urls, resolved, platform)
}

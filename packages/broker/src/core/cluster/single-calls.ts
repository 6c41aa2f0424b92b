/** Calls to a node over HTTP/1.1, for those that need no lasting connection: joining a cluster, and backups. */
import { type Client, createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { Credentials } from '@millrace/credentials'
import { ClusterService, ResultService } from '@millrace/proto'
import type { NodeTls } from '../../base/config/node-tls.ts'

/** Larger than any piece of a backup, which may be one frame with the largest payload. */
const MESSAGE_BYTES_MAX = 64 * 1_048_576

/** @param credentials read for each call */
export function clusterClient(url: string, credentials: Credentials): Client<typeof ClusterService> {
  return createClient(ClusterService, transportTo(url, credentials))
}

export function resultClient(url: string, credentials: Credentials): Client<typeof ResultService> {
  return createClient(ResultService, transportTo(url, credentials))
}

function transportTo(url: string, credentials: Credentials): Transport {
  return createConnectTransport({
    baseUrl: url,
    httpVersion: '1.1',
    acceptCompression: [],
    readMaxBytes: MESSAGE_BYTES_MAX,
    nodeOptions: { agent: credentials.agent(url) },
    interceptors: [
      next => request => {
        for (const [name, value] of Object.entries(credentials.headers)) request.header.set(name, value)
        return next(request)
      },
    ],
  })
}

/**
 * For calls of this node to another one.
 *
 * @param node undefined if its number is not known: it is recognised by its host name then
 */
export function peerClient(
  url: string,
  node: number | undefined,
  tls: NodeTls | undefined,
): Client<typeof ClusterService> {
  if (tls === undefined) return clusterClient(url, new Credentials())
  return clusterClient(tls.dialledUrl(url), node === undefined ? tls.credentials : tls.credentialsFor(node))
}

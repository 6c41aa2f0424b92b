/** HTTP/1.1 clients for callers that need no persistent connection: cluster joins and backups. */
import { type Client, createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { Credentials } from '@millrace/credentials'
import { BackupService, ClusterService, RebuildService, ResultService } from '@millrace/proto'
import type { NodeTls } from '../../base/config/node-tls.ts'

/** Message size limit, larger than any backup chunk, which may be one maximum-size frame. */
const MESSAGE_BYTES_MAX = 64 * 1_048_576

/** Creates a ClusterService client, which re-reads the credentials' headers for each call. */
export function clusterClient(url: string, credentials: Credentials): Client<typeof ClusterService> {
  return createClient(ClusterService, transportTo(url, credentials))
}

export function backupClient(url: string, credentials: Credentials): Client<typeof BackupService> {
  return createClient(BackupService, transportTo(url, credentials))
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
 * Creates a client for calling another node.
 *
 * @param node the peer's id; if undefined, its certificate is verified by host name instead
 */
export function peerClient(
  url: string,
  node: number | undefined,
  tls: NodeTls | undefined,
): Client<typeof ClusterService> & Client<typeof RebuildService> {
  const transport =
    tls === undefined
      ? transportTo(url, new Credentials())
      : transportTo(tls.dialledUrl(url), node === undefined ? tls.credentials : tls.credentialsFor(node))
  return { ...createClient(ClusterService, transport), ...createClient(RebuildService, transport) }
}

/** TLS between nodes: the transport's settings, and the checks on peer certificates. */
import { X509Certificate } from 'node:crypto'
import type { PeerCertificate } from 'node:tls'
import { type CertifiedNode, Credentials, certifiedNode, type Presented, TlsFiles } from '@millrace/credentials'
import type { PeerHello } from '../../wire/handshake.ts'

/**
 * `accept`: accepts plaintext and TLS, dials plaintext. `dial`: accepts both, dials TLS. `require`: only TLS. A cluster
 * switches to TLS without downtime by rolling its nodes through the three modes in this order.
 */
export type PeerTlsMode = 'accept' | 'dial' | 'require'

/**
 * TLS settings for peer connections. Instances of the credentials package are typed as `object`, because the
 * published types must not depend on Node's.
 */
export interface PeerSecurity {
  /** The `TlsFiles` with which this node accepts connections. */
  readonly files: object
  /** The `Credentials`, including this node's certificate, with which it dials other nodes. */
  readonly credentials: object
  /** Whether this node still accepts plaintext, and whether it dials with TLS. */
  readonly mode: PeerTlsMode
}

export interface CheckedSecurity extends PeerSecurity {
  readonly files: TlsFiles
  readonly credentials: Credentials
}

/** @throws TypeError unless given instances of `TlsFiles` and `Credentials` */
export function checkedSecurity({ files, credentials, mode }: PeerSecurity): CheckedSecurity {
  if (files instanceof TlsFiles && credentials instanceof Credentials) return { files, credentials, mode }
  throw new TypeError('security needs TlsFiles and Credentials of @millrace/credentials')
}

/** Returns why a presented certificate does not identify a node of this cluster, or undefined if it does. */
export function refusePresented(clusterId: string, presented: Presented): string | undefined {
  switch (presented.type) {
    case 'none':
      return 'presented no certificate: set tls.cert and tls.key there'
    case 'refused':
      return `presented a certificate that cannot be used: ${presented.reason}`
    case 'client':
      return `presented the certificate of client ${JSON.stringify(presented.name)}: nodes need one of millrace certs create-node`
    case 'node':
      if (presented.owner.clusterId === clusterId) return undefined
      return `presented the certificate of ${nameOf(presented.owner)}, this is cluster ${clusterId}`
  }
}

/**
 * Returns why a caller's certificate does not match the node named in its handshake, or undefined if it matches or
 * cannot be checked.
 *
 * @param certificate the connection's certificate; undefined without TLS
 */
export function refuseCaller(
  hello: PeerHello | undefined,
  certificate: PeerCertificate | undefined,
): string | undefined {
  if (hello === undefined || certificate === undefined) return undefined
  const claimed = { clusterId: hello.clusterId, node: hello.fromNode }
  const certified = certifiedNode(new X509Certificate(certificate.raw))
  if (certified?.clusterId === claimed.clusterId && certified.node === claimed.node) return undefined
  const owner = certified === undefined ? 'no node' : nameOf(certified)
  return `a call from ${nameOf(claimed)} came with the certificate of ${owner}: check tls.cert there`
}

function nameOf({ clusterId, node }: CertifiedNode): string {
  return `node ${node} of cluster ${clusterId}`
}

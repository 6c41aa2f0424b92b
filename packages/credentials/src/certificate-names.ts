/**
 * How certificates identify their owners. A node certificate has the subject alternative name
 * `urn:millrace:CLUSTER:node:NUMBER`, so it is valid for one node of one cluster. A client certificate names an
 * identity in its common name. A CA created by `millrace certs` has `urn:millrace:CLUSTER`.
 */
import type { X509Certificate } from 'node:crypto'

export interface CertifiedNode {
  readonly clusterId: string
  readonly node: number
}

export function clusterUri(clusterId: string): string {
  // Also escape the characters that encodeURIComponent keeps but that would be quoted in a subjectAltName list.
  const encoded = encodeURIComponent(clusterId).replace(/[!'()*]/g, char => `%${char.charCodeAt(0).toString(16)}`)
  return `urn:millrace:${encoded}`
}

export function nodeUri({ clusterId, node }: CertifiedNode): string {
  return `${clusterUri(clusterId)}:node:${node}`
}

/** The node that a certificate identifies, or undefined if it is not a node certificate. */
export function certifiedNode(certificate: Pick<X509Certificate, 'subjectAltName'>): CertifiedNode | undefined {
  const match = /(?:^|, )URI:urn:millrace:([^:, ]+):node:(\d{1,5})(?:, |$)/.exec(certificate.subjectAltName ?? '')
  const clusterId = decoded(match?.[1])
  return clusterId === undefined ? undefined : { clusterId, node: Number(match?.[2]) }
}

/** The cluster id in a CA certificate created by `millrace certs`. */
export function certifiedCluster(certificate: Pick<X509Certificate, 'subjectAltName'>): string | undefined {
  return decoded(/(?:^|, )URI:urn:millrace:([^:, ]+)(?:, |$)/.exec(certificate.subjectAltName ?? '')?.[1])
}

/** Decodes a cluster id. Returns undefined if it is malformed, which is possible since any CA may have issued it. */
function decoded(clusterId: string | undefined): string | undefined {
  try {
    return clusterId === undefined ? undefined : decodeURIComponent(clusterId)
  } catch {
    return undefined
  }
}

/**
 * The identity that a client certificate names. Undefined for a node certificate, or unless there is exactly one common
 * name.
 */
export function certifiedClient(certificate: X509Certificate): string | undefined {
  if (certifiedNode(certificate) !== undefined) return undefined
  const names = certificate.subject?.split('\n').flatMap(line => (line.startsWith('CN=') ? [line.slice(3)] : [])) ?? []
  return names.length === 1 ? names[0] : undefined
}

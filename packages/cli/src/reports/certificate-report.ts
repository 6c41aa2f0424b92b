/** Describes a certificate: owner, host names, issuer and validity. */
import type { X509Certificate } from 'node:crypto'
import { certifiedClient, certifiedCluster, certifiedNode } from '@millrace/credentials'
import { formatCounted } from '../terminal/quantities.ts'

export interface CertificateFacts {
  /** The certificate's owner, such as `node 3 of cluster orders`, `client billing` or `CA of cluster orders`. */
  readonly owner: string
  readonly clusterId: string | null
  /** The node id, for a node certificate. */
  readonly node: number | null
  /** The identity's name, for a client certificate. */
  readonly client: string | null
  /** The host names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[]
  /** Common name of the issuing CA. */
  readonly issuer: string
  readonly validFrom: string
  readonly validUntil: string
}

const DAY_MS = 86_400_000

export function certificateFacts(certificate: X509Certificate): CertificateFacts {
  const { subject, issuer, ca: isAuthority, validFromDate, validToDate } = certificate
  const node = isAuthority ? undefined : certifiedNode(certificate)
  const client = isAuthority ? undefined : certifiedClient(certificate)
  const clusterId = isAuthority ? certifiedCluster(certificate) : node?.clusterId
  const owner = isAuthority
    ? `CA ${clusterId === undefined ? commonName(subject) : `of cluster ${clusterId}`}`
    : node === undefined
      ? `client ${client ?? commonName(subject)}`
      : `node ${node.node} of cluster ${node.clusterId}`
  return {
    owner,
    clusterId: clusterId ?? null,
    node: node?.node ?? null,
    client: client ?? null,
    hosts: hostsOf(certificate),
    issuer: commonName(issuer),
    validFrom: validFromDate.toISOString(),
    validUntil: validToDate.toISOString(),
  }
}

export function certificateLines(name: string, facts: CertificateFacts, nowMs: number = Date.now()): string[] {
  const { owner, hosts, issuer, validFrom, validUntil } = facts
  return [
    `${name}: ${owner}`,
    ...(hosts.length === 0 ? [] : [`  names        ${hosts.join(', ')}`]),
    `  signed by    ${issuer}`,
    `  valid until  ${dayOf(validUntil)}${validityText(Date.parse(validFrom), Date.parse(validUntil), nowMs)}`,
  ]
}

/** Returns the date part of an ISO timestamp. */
export function dayOf(time: string): string {
  return time.slice(0, 10)
}

function validityText(fromMs: number, untilMs: number, nowMs: number): string {
  if (untilMs <= nowMs) return ': it has expired'
  if (fromMs > nowMs) return `, and not before ${dayOf(new Date(fromMs).toISOString())}`
  const days = Math.ceil((untilMs - nowMs) / DAY_MS)
  return ` (${formatCounted(days, 'day')})`
}

/** Extracts the common name from a distinguished name in Node's format, which has one attribute per line. */
function commonName(name: string | undefined): string {
  const lines = name?.split('\n') ?? []
  return lines.find(line => line.startsWith('CN='))?.slice(3) ?? (lines.join(', ') || 'without a name')
}

function hostsOf({ subjectAltName = '' }: X509Certificate): readonly string[] {
  return subjectAltName.split(', ').flatMap(name => /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1] ?? [])
}

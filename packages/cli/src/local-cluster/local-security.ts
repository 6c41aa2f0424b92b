import type { LocalSecurity } from './node-layout.ts'

/** Creates a CA, and certificates for nodes on loopback. The key of the CA is discarded. */
export async function createSecurity(nodes: number, clusterId: string, validDays: number): Promise<LocalSecurity> {
  const { createAuthority, createNodeCertificate, openAuthority } = await import('@millrace/certificates')
  const ca = await createAuthority(clusterId, validDays)
  const authority = await openAuthority(ca)
  const hosts = ['127.0.0.1', 'localhost']
  const created = Array.from({ length: nodes }, (_, at) =>
    createNodeCertificate(authority, { node: at + 1, hosts }, validDays),
  )
  return { ca: ca.cert, nodes: await Promise.all(created) }
}

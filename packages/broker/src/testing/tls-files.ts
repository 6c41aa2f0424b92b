/** Certificates in files, for nodes in tests. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Authority,
  createAuthority,
  createNodeCertificate,
  type Issued,
  openAuthority,
} from '@millrace/certificates'
import type { TlsMode } from '../base/config/node-config.ts'
import { temporaryFolder } from './temporary-folder.ts'

export interface TestAuthority {
  readonly ca: Issued
  readonly authority: Authority
}

/** Paths. */
export interface NodeFiles {
  readonly cert: string
  readonly key: string
  readonly ca: string
}

export async function testAuthority(clusterId: string): Promise<TestAuthority> {
  const ca = await createAuthority(clusterId, 100)
  return { ca, authority: await openAuthority(ca) }
}

/** Writes the files of a node, which is valid for 127.0.0.1. */
export async function nodeFiles({ ca, authority }: TestAuthority, node: number, days = 90): Promise<NodeFiles> {
  const folder = temporaryFolder()
  const files = { cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem'), ca: join(folder, 'ca.pem') }
  writeFileSync(files.ca, ca.cert)
  await renew(files, { ca, authority }, node, days)
  return files
}

export async function renew(files: NodeFiles, { authority }: TestAuthority, node: number, days = 90): Promise<void> {
  const { cert, key } = await createNodeCertificate(authority, { node, hosts: ['127.0.0.1'] }, days)
  writeFileSync(files.cert, cert)
  writeFileSync(files.key, key)
}

/** Settings for these files. */
export function tlsFlags({ cert, key, ca }: NodeFiles, mode: TlsMode): Readonly<Record<string, string>> {
  return { 'tls.cert': cert, 'tls.key': key, 'tls.ca': ca, 'tls.mode': mode }
}

/**
 * Creates a cluster's CA, and issues node certificates (with host names) and client certificates (with an identity
 * name). Keys use P-256, which every TLS 1.2 client supports.
 */
import 'reflect-metadata'
import { randomBytes, webcrypto } from 'node:crypto'
import { isIP } from 'node:net'
import { certifiedCluster, clusterUri, nodeUri } from '@millrace/credentials'
import * as x509 from '@peculiar/x509'

/** A certificate and its private key, in PEM. */
export interface Issued {
  readonly cert: string
  readonly key: string
}

export interface Authority {
  readonly clusterId: string
  readonly certificate: x509.X509Certificate
  readonly key: webcrypto.CryptoKey
}

export interface NodeSubject {
  readonly node: number
  /** Host names and IP addresses at which clients and peers reach the node. */
  readonly hosts: readonly string[]
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const DAY_MS = 86_400_000
/** Certificates are backdated by this much to tolerate clock skew. */
const EARLIER_MS = 3_600_000
const { KeyUsageFlags, ExtendedKeyUsage } = x509

/** Creates a self-signed CA that is valid for `days`. */
export async function createAuthority(clusterId: string, days: number): Promise<Issued> {
  const keys = await newKeys()
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...validity(days),
    serialNumber: serialNumber(),
    name: [{ CN: [`Millrace CA ${clusterId}`.slice(0, 64)] }],
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      new x509.SubjectAlternativeNameExtension([{ type: 'url', value: clusterUri(clusterId) }]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  })
  return issued(certificate, keys)
}

/** @throws Error if the certificate names no cluster, or cannot be read */
export async function openAuthority({ cert, key }: Issued): Promise<Authority> {
  const certificate = new x509.X509Certificate(cert)
  const alternative = certificate.getExtension(x509.SubjectAlternativeNameExtension)?.names.toJSON() ?? []
  const subjectAltName = alternative.map(({ value }) => `URI:${value}`).join(', ')
  const clusterId = certifiedCluster({ subjectAltName })
  if (clusterId === undefined) throw new Error('the certificate is not a CA created by millrace certs create-ca')
  const bytes = x509.PemConverter.decodeFirst(key)
  const signingKey = await webcrypto.subtle.importKey('pkcs8', bytes, ALGORITHM, false, ['sign'])
  return { clusterId, certificate, key: signingKey }
}

export function createNodeCertificate(authority: Authority, subject: NodeSubject, days: number): Promise<Issued> {
  const { clusterId } = authority
  const { node, hosts } = subject
  const names: x509.JsonGeneralNames = [
    { type: 'url', value: nodeUri({ clusterId, node }) },
    ...hosts.map(host => ({ type: isIP(host) === 0 ? ('dns' as const) : ('ip' as const), value: host })),
  ]
  // Nodes call each other, so they are clients, too.
  return sign(authority, `node ${node}`, days, [ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth], names)
}

/** Issues a client certificate for the identity `name`. */
export function createClientCertificate(authority: Authority, name: string, days: number): Promise<Issued> {
  return sign(authority, name, days, [ExtendedKeyUsage.clientAuth], [])
}

async function sign(
  { certificate: issuer, key: signingKey }: Authority,
  commonName: string,
  days: number,
  usages: readonly string[],
  names: x509.JsonGeneralNames,
): Promise<Issued> {
  const keys = await newKeys()
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity(days, issuer.notAfter),
    serialNumber: serialNumber(),
    subject: [{ CN: [commonName] }],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([...usages]),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
    ],
  })
  return issued(certificate, keys)
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
}

/** Generates a random serial number, positive as RFC 5280 requires. */
function serialNumber(): string {
  const bytes = randomBytes(16)
  bytes[0] = (bytes[0]! & 0x7f) | 0x40
  return bytes.toString('hex')
}

/** Computes a validity period, capped at `latest`, the CA's expiry. */
function validity(days: number, latest?: Date): { notBefore: Date; notAfter: Date } {
  const end = new Date(Date.now() + days * DAY_MS)
  const notAfter = latest !== undefined && latest < end ? latest : end
  return { notBefore: new Date(Date.now() - EARLIER_MS), notAfter }
}

async function issued(certificate: x509.X509Certificate, { privateKey }: webcrypto.CryptoKeyPair): Promise<Issued> {
  const key = x509.PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', privateKey), 'PRIVATE KEY')
  return { cert: `${certificate.toString('pem')}\n`, key: `${key}\n` }
}

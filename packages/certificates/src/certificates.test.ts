import { createPrivateKey, X509Certificate } from 'node:crypto'
import { certifiedClient, certifiedNode } from '@millrace/credentials'
import { expect, test } from 'vitest'
import { createAuthority, createClientCertificate, createNodeCertificate, openAuthority } from './certificates.ts'

const CLUSTER = 'orders~12:\'a,b"c'
const DAY_MS = 86_400_000

test('a certificate of a node names its cluster, its number and its hosts', async () => {
  const ca = await createAuthority(CLUSTER, 10)
  const authority = await openAuthority(ca)
  expect(authority.clusterId).toBe(CLUSTER)
  const { cert, key } = await createNodeCertificate(authority, { node: 3, hosts: ['n3.example', '10.0.0.3', '::1'] }, 5)
  const certificate = new X509Certificate(cert)
  expect(certifiedNode(certificate)).toEqual({ clusterId: CLUSTER, node: 3 })
  expect(certifiedClient(certificate)).toBeUndefined()
  expect(certificate.checkHost('n3.example')).toBe('n3.example')
  expect(certificate.checkIP('10.0.0.3')).toBe('10.0.0.3')
  expect(certificate.checkHost('n4.example')).toBeUndefined()
  expect(certificate.checkPrivateKey(createPrivateKey(key))).toBe(true)
  expect(certificate.checkIssued(new X509Certificate(ca.cert))).toBe(true)
  expect(certificate.verify(new X509Certificate(ca.cert).publicKey)).toBe(true)
  expect(certificate.validToDate.getTime() - Date.now()).toBeLessThanOrEqual(5 * DAY_MS)
})

test('a certificate of a client names its identity, and is not valid for longer than its CA', async () => {
  const authority = await openAuthority(await createAuthority('orders', 2))
  const certificate = new X509Certificate((await createClientCertificate(authority, 'billing@example', 90)).cert)
  expect(certifiedClient(certificate)).toBe('billing@example')
  expect(certifiedNode(certificate)).toBeUndefined()
  expect(certificate.validToDate.getTime() - Date.now()).toBeLessThanOrEqual(2 * DAY_MS)
})

test('another certificate is no authority', async () => {
  const authority = await openAuthority(await createAuthority('orders', 2))
  const client = await createClientCertificate(authority, 'billing', 1)
  await expect(openAuthority(client)).rejects.toThrow('not a CA created by millrace certs create-ca')
})

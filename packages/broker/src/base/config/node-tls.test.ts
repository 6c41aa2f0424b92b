import { writeFileSync } from 'node:fs'
import { createClientCertificate } from '@millrace/certificates'
import pino from 'pino'
import { expect, test } from 'vitest'
import { nodeFiles, renew, testAuthority, tlsFlags } from '../../testing/tls-files.ts'
import { StartError } from '../support/start-error.ts'
import { certificateProblem } from './certificate-end.ts'
import { loadConfig } from './load-config.ts'
import type { TlsMode } from './node-config.ts'
import { certifiedClusterId, NodeTls } from './node-tls.ts'

const pki = await testAuthority('orders')
const IDENTITY = { clusterId: 'orders', nodeId: 1 }
const SILENT = pino({ level: 'silent' })

function refusal(act: () => unknown): StartError {
  try {
    act()
  } catch (error) {
    if (error instanceof StartError) return error
    throw error
  }
  throw new Error('was not refused')
}

test.each<[TlsMode, string, string]>([
  ['accept', 'http://n2:7070', 'http://n2:7070'],
  ['dial', 'http://n2:7070', 'https://n2:7070'],
  ['require', 'https://n2:7070', 'https://n2:7070'],
])('mode %s: http://n2:7070 is advertised as %s and called as %s', async (mode, advertised, dialled) => {
  const config = loadConfig({ flags: tlsFlags(await nodeFiles(pki, 1), mode) })
  const tls = NodeTls.open(config, IDENTITY, SILENT)!
  expect([tls.advertisedUrl('http://n2:7070'), tls.dialledUrl('http://n2:7070')]).toEqual([advertised, dialled])
  expect(tls.dialledUrl('https://n2')).toBe('https://n2')
  // The port stays the same, also where the URL does not name it.
  expect(tls.dialledUrl('http://[::1]/base')).toBe(mode === 'accept' ? 'http://[::1]/base' : 'https://[::1]:80/base')
  tls.close()
})

test('a node is the one that its certificate names, unless the settings say another one', async () => {
  const flags = tlsFlags(await nodeFiles(pki, 2), 'require')
  expect(loadConfig({ flags }).node).toBe(2)
  expect(loadConfig({ flags: { ...flags, node: 1 } }).node).toBe(1)
})

test('a certificate of another node, or of no node, ends the start', async () => {
  const files = await nodeFiles(pki, 2)
  const config = loadConfig({ flags: { ...tlsFlags(files, 'require'), node: 1 } })
  const error = refusal(() => NodeTls.open(config, IDENTITY, SILENT))
  expect(error.code).toBe('IDENTITY_MISMATCH')
  expect(error.message).toContain('certificate of node 2 of cluster orders, and this is node 1 of cluster orders')
  expect(refusal(() => certifiedClusterId(config)).message).toBe(error.message)

  await renew(files, pki, 1)
  expect(certifiedClusterId(config)).toBe('orders')
  const other = refusal(() => NodeTls.open(config, { ...IDENTITY, clusterId: 'billing' }, SILENT))
  expect(other.message).toContain('make one with millrace certs create-ca and create-node')

  const client = await createClientCertificate(pki.authority, 'someone', 5)
  writeFileSync(files.cert, client.cert)
  writeFileSync(files.key, client.key)
  expect(refusal(() => NodeTls.open(config, IDENTITY, SILENT)).message).toContain('urn:millrace:orders:node:1')
  writeFileSync(files.ca, 'none')
  expect(refusal(() => NodeTls.open(config, IDENTITY, SILENT))).toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining(`tls.ca ${files.ca} is not PEM text`),
  })
})

test('warns at the start of a certificate that ends within 30 days', async () => {
  const lines: { msg: string }[] = []
  const log = pino({}, { write: line => void lines.push(JSON.parse(line)) })
  for (const days of [40, 10.5]) {
    const config = loadConfig({ flags: tlsFlags(await nodeFiles(pki, 1, days), 'require') })
    NodeTls.open(config, IDENTITY, log)!.close()
  }
  expect(lines.map(({ msg }) => msg)).toEqual([expect.stringContaining('in 10 days')])
  const end = new Date('2030-01-31T12:00:00Z')
  expect(certificateProblem(end, Date.parse('2030-01-01T00:00:00Z'))).toBeUndefined()
  expect(certificateProblem(end, Date.parse('2030-01-31T00:00:00Z'))).toContain('ends on 2030-01-31, within a day')
  expect(certificateProblem(end, Date.parse('2030-02-01T00:00:00Z'))).toContain('has expired on 2030-01-31')
})

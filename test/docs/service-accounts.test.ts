/** Runs the programs of docs/operate/sign-in.md#service-accounts against a node with the settings of that page. */
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { TestProvider } from '@millrace/test-provider'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { createAuthority, createNodeCertificate, openAuthority } from '../../packages/certificates/src/index.ts'
import { temporaryFolder } from '../../packages/testkit/src/index.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/operate/sign-in.md'), 'utf8')
const SECTION = PAGE.split(/^## /m).find(section => section.startsWith('Service accounts'))!
const blocks = (language: string): string[] =>
  [...SECTION.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, 'gms'))].map(([, block]) => block!)
const TOKEN_URL = /https:\/\/login\.example\.com\/\S+\/token/
const clients = { billing: { secret: 'open sesame' } }

test('a pod and a client with credentials append, with the settings of the page', { tags: ['slow'] }, async () => {
  using folder = temporaryFolder('service-accounts')
  const file = (name: string, content: string): string => {
    writeFileSync(join(folder.path, name), content)
    return join(folder.path, name)
  }
  const authority = await createAuthority('kubernetes', 1)
  const tls = await createNodeCertificate(await openAuthority(authority), { node: 1, hosts: ['127.0.0.1'] }, 1)
  await using company = await TestProvider.start({ clients })
  await using kubernetes = await TestProvider.start({ tls, alg: 'RS256', keysBearer: 'of-the-node' })
  const [{ spec }, { auth }] = blocks('yaml').map(block => parse(block))
  const openid = [
    { ...auth.openid[0], issuer: company.issuer },
    {
      ...auth.openid[1],
      keysUrl: kubernetes.urlOf('keys'),
      ca: file('ca.crt', authority.cert),
      bearerFile: file('bearer', 'of-the-node'),
    },
  ]
  const settings = { 'auth.enabled': auth.enabled, 'auth.openid': openid }
  await using broker = await startBroker({ settings, topics: { orders: { partitions: 1 } } })
  const { audience, path } = spec.volumes[0].projected.sources[0].serviceAccountToken
  const sub = `system:serviceaccount:shop:${spec.serviceAccountName}`
  const podToken = kubernetes.token({ iss: auth.openid[1].issuer, aud: [audience], sub })
  const program = blocks('ts')
    .join('\n')
    .replace(`${spec.containers[0].volumeMounts[0].mountPath}/${path}`, file('token', podToken))
    .replace(TOKEN_URL, company.urlOf('token'))
    .replaceAll("'https://n1.example:7070', { tls: { ca: 'ca.pem' },", `'${broker.url}', {`)
  const flags = ['--conditions=millrace-source', '--input-type=module-typescript', '--no-warnings']
  const env = { ...process.env, CLIENT_SECRET: clients.billing.secret }
  await promisify(execFile)(process.execPath, [...flags, '-e', program], { cwd: import.meta.dirname, env })

  await using admin = connect(broker.url, { token: broker.adminToken })
  const values: string[] = []
  for await (const { records } of admin.topic('orders', { value: text }).read({ from: 'earliest' }))
    values.push(...records.map(({ value }) => value))
  expect(values).toEqual(['from a pod', 'from billing'])
  expect(company.requests.token).toBe(1)
})

/** A function of the page, without the lines that import and use the SDK. @param given in place of globals and imports */
function functionOf<T>(
  name: string,
  given: Record<string, unknown>,
  tokenUrl: string = '',
): (refusal?: { refused: string }) => T {
  const block = blocks('ts').find(code => code.includes(`function ${name}(`))!
  const code = block.replace(/^(?:import|await|const \w+ = connect)\b.*$/gm, '').replace(TOKEN_URL, tokenUrl)
  return new Function(...Object.keys(given), `${stripTypeScriptTypes(code)}\nreturn ${name}`)(...Object.values(given))
}

test('the token of a pod is read again, but not for every call', () => {
  let nowMs = Date.now()
  let reads = 0
  const token = functionOf<string>('podToken', { Date: { now: () => nowMs }, readFileSync: () => `token-${++reads}` })
  expect([token(), token()]).toEqual(['token-1', 'token-1'])
  nowMs += 60_000
  expect([token(), token()]).toEqual(['token-2', 'token-2'])
  expect(token({ refused: 'token-2' })).toBe('token-3')
})

test('client credentials are renewed at half time, one request at a time, and outlast the provider', async () => {
  await using provider = await TestProvider.start({ clients, lifetimeSeconds: 300 })
  let nowMs = Date.now()
  let requests = 0
  const warnings: unknown[] = []
  const given = {
    Date: { now: () => nowMs },
    process: { env: { CLIENT_SECRET: clients.billing.secret } },
    console: { warn: (...words: unknown[]) => warnings.push(words) },
    fetch: (url: string, init: RequestInit) => {
      requests++
      return fetch(url, init)
    },
  }
  const token = functionOf<string | Promise<string>>('clientToken', given, provider.urlOf('token'))
  const [first, same] = await Promise.all([token(), token()])
  nowMs += 149_000
  expect([same, token(), requests]).toEqual([first, first, 1])

  await provider.goAway('error')
  nowMs += 1_000
  expect([token(), token(), requests]).toEqual([first, first, 2])
  await expect.poll(() => warnings).toHaveLength(1)
  expect([token(), requests]).toEqual([first, 2])

  nowMs += 150_000
  await expect(token()).rejects.toThrow('the provider answers 500')
  await provider.comeBack()
  nowMs += 1_000
  expect(await token()).not.toBe(first)
  expect(requests).toBe(4)

  const refused = await token()
  expect([token({ refused: first }), requests]).toEqual([refused, 4])
  const [replaced, shared] = await Promise.all([token({ refused }), token({ refused })])
  expect(replaced).not.toBe(refused)
  expect([shared, token({ refused: replaced }), requests]).toEqual([replaced, replaced, 5])
})

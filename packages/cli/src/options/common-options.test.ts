import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { createAuthority, createClientCertificate, openAuthority } from '@millrace/certificates'
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { currentCredentials } from '../cluster/cluster-target.ts'
import { runProgram } from '../program.ts'
import { closeLogins } from '../sign-in/command-logins.ts'
import { prepareLoginFile, writeLogin } from '../sign-in/login-file.ts'
import { streamTerminal } from '../terminal/terminal.ts'
import { type ClusterFlags, clusterOf } from './common-options.ts'

const dir = mkdtempSync(join(tmpdir(), 'millrace-options-'))
afterAll(() => rmSync(dir, { recursive: true }))
afterEach(() => vi.unstubAllEnvs())

function file(name: string, text: string): string {
  const path = join(dir, name)
  writeFileSync(path, text)
  return path
}

const authority = await createAuthority('orders', 5)
const client = await createClientCertificate(await openAuthority(authority), 'billing', 1)
const ca = file('ca.crt', authority.cert)
const cert = file('billing.crt', client.cert)
const certKey = file('billing.key', client.key)

test('certificates come from files, and a token from a file or as it is', async () => {
  const { urls, clientOptions } = clusterOf({ url: 'n1:7070, HTTP://n2/', ca, cert, certKey, token: 'secret' })
  expect(urls).toEqual(['https://n1:7070', 'http://n2'])
  expect(clientOptions).toEqual({ tls: { ca, cert, key: certKey }, token: 'secret' })
  const windows = join(dir, 'windows')
  writeFileSync(windows, Buffer.from('\uFEFFsecret\r\n', 'utf16le'))
  const copied = [
    'Bearer secret',
    '"bearer secret"',
    'Authorization: Bearer "secret"',
    `@${file('header', 'Bearer secret')}`,
  ]
  for (const token of [`@${file('token', 'secret\n')}`, `@${windows}`, '"secret"', `"@${windows}"`, ...copied])
    expect((await currentCredentials(clusterOf({ token }))).headers).toEqual({ authorization: 'Bearer secret' })
})

test('a token file is read for each call, and the last token counts while it is empty or missing', async () => {
  const cluster = clusterOf({ token: `@${file('pod', 'first')}` })
  const sent = async () => (await currentCredentials(cluster)).headers.authorization
  file('pod', 'second')
  expect(await sent()).toBe('Bearer second')
  file('pod', '')
  expect(await sent()).toBe('Bearer second')
  rmSync(join(dir, 'pod'))
  expect(await sent()).toBe('Bearer second')
})

test('a client certificate counts instead of a login', async () => {
  vi.stubEnv('MILLRACE_LOGIN_DIR', dir)
  onTestFinished(async () => void (await closeLogins()))
  const urls = ['https://n1:7070']
  const provider = { issuer: '', clientId: '', tokenUrl: '', plaintext: false }
  const tokens = { accessToken: 'of-login', renewTimeMs: Number.MAX_VALUE, endTimeMs: Number.MAX_VALUE }
  await writeLogin({ file: await prepareLoginFile(dir, urls), urls, provider, tokens })
  const headers = async (flags: ClusterFlags) => (await currentCredentials(clusterOf(flags))).headers
  expect(await headers({ url: 'N1:7070', ca })).toEqual({ authorization: 'Bearer of-login' })
  expect(await headers({ url: 'n1:7070', ca, cert, certKey })).toEqual({})
  expect(await headers({ url: 'http://n1:7070' })).toEqual({})
})

test('without certificates and tokens, and with empty variables, nobody in particular calls over plain HTTP', () => {
  for (const flags of [{ url: 'n1' }, { url: 'n1', ca: '', cert: '', certKey: '', token: '' }]) {
    const { urls, clientOptions, credentials } = clusterOf(flags)
    expect({ urls, clientOptions, headers: credentials.headers }).toEqual({
      urls: ['http://n1'],
      clientOptions: {},
      headers: {},
    })
  }
})

test.each([
  [{ cert }, '--cert-key is missing: --cert needs it'],
  [{ cert, certKey: file('other.key', authority.key) }, '--cert-key does not belong to the certificate in --cert'],
  [{ ca: certKey }, 'has a PRIVATE KEY; expected -----BEGIN CERTIFICATE-----'],
  [{ ca: join(dir, 'none') }, '--ca: there is no such file'],
  [{ token: `@${join(dir, 'none')}` }, '--token: there is no such file'],
  [{ token: file('my token', 'secret') }, '--token: this is the name of a file; write @ before it'],
  [{ token: `@${file('empty', '\n')}` }, '--token: the file is empty'],
])('refuses %j', (flags, message) => {
  expect(() => clusterOf(flags)).toThrow(message)
})

test('a token in the wrong place is not shown', async () => {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()]
  const terminal = streamTerminal(stdout as unknown as NodeJS.WriteStream, stderr)
  const token = `millrace_${'secret-'.repeat(6)}x`
  const lines = [
    `topics list --tokn=${token}`,
    `tokens revoke ${token}`,
    `topics list --url http://ann:${token}@host:x`,
  ]
  for (const line of lines) expect(await runProgram(line.split(' '), terminal)).toBe(2)
  const shown = String(stdout.read() ?? '') + String(stderr.read())
  expect(shown).toContain('NAME: this is a token')
  expect(shown).not.toContain('secret')
})

test('neither help nor errors show what the variables hold', async () => {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()]
  const run = (...args: string[]) => runProgram(args, streamTerminal(stdout as unknown as NodeJS.WriteStream, stderr))
  const secrets = { MILLRACE_TOKEN: 'topsecret token', MILLRACE_CERT: cert, MILLRACE_CERT_KEY: 'topsecretkey' }
  for (const [name, value] of Object.entries(secrets)) vi.stubEnv(name, value)
  expect(await run('topics', 'list', '--help')).toBe(0)
  expect(await run('topics', 'list')).toBe(2)
  vi.stubEnv('MILLRACE_CERT_KEY', certKey)
  expect(await run('topics', 'list')).toBe(2)
  const shown = String(stdout.read()) + String(stderr.read())
  expect(shown).toContain('MILLRACE_TOKEN')
  expect(shown).toContain('--cert-key: there is no such file')
  expect(shown).toContain('--token: the token contains spaces')
  expect(shown).not.toContain('topsecret')
})

import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { newKey, TestProvider } from '@millrace/test-provider'
import { expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../base/config/load-config.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { nodeFiles, testAuthority } from '../../testing/tls-files.ts'
import { fetchKeys } from './fetch-keys.ts'

const { jwk } = newKey('ES256', 'good')

async function kidsOf(settings: object, signal = new AbortController().signal) {
  const openid = { audience: 'a', permissions: { when: { sub: '*' }, allow: 'monitor' }, ...settings }
  const [config] = loadConfig({ flags: { 'auth.enabled': true, 'auth.openid': openid } }).auth.openid
  return (await fetchKeys(config!, signal)).keys.map(key => key.jwk.kid)
}

async function serve(answer: RequestListener): Promise<string> {
  const server = createServer(answer).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test.each(['', '/', '/realms/company'])('finds the keys of an issuer with the path %j', async path => {
  await using provider = await TestProvider.start({ path })
  expect(await kidsOf({ issuer: provider.issuer })).toEqual([provider.keys.current.kid])
})

test('an issuer that differs by a slash is named', async () => {
  await using provider = await TestProvider.start()
  await expect(kidsOf({ issuer: `${provider.issuer}/` })).rejects.toThrow(`the issuer there is "${provider.issuer}"`)
})

test("a company's CA has to be named", async () => {
  const { ca, cert, key } = await nodeFiles(await testAuthority('company'), 1)
  const tls = { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') }
  await using provider = await TestProvider.start({ tls })
  await expect(kidsOf({ issuer: provider.issuer })).rejects.toThrow('(ca in auth.openid)')
  expect(await kidsOf({ issuer: provider.issuer, ca })).toHaveLength(1)
})

test('the token for keysUrl is read for each fetch', async () => {
  const sent: unknown[] = []
  const keysUrl = await serve((request, response) => {
    sent.push(request.headers.authorization)
    response.end(JSON.stringify({ keys: [jwk] }))
  })
  const bearerFile = join(temporaryFolder(), 'token')
  for (const token of ['one', 'two']) {
    writeFileSync(bearerFile, `${token}\n`)
    await kidsOf({ issuer: 'https://kubernetes.invalid', keysUrl, bearerFile })
  }
  expect(sent).toEqual(['Bearer one', 'Bearer two'])
})

test('the type of key sets is accepted, without which Kubernetes answers 406', async () => {
  const url = await serve(({ headers }, response) => {
    const status = headers.accept?.includes('application/jwk-set+json') ? 200 : 406
    response.writeHead(status).end(JSON.stringify({ keys: [jwk] }))
  })
  expect(await kidsOf({ issuer: url, keysUrl: url })).toEqual(['good'])
})

test('keys that cannot or must not verify are left out', async () => {
  const weak = generateKeyPairSync('rsa', { modulusLength: 1_024 }).publicKey.export({ format: 'jwk' })
  const secret = newKey().privateKey.export({ format: 'jwk' })
  const others = [null, 7, {}, { kty: 'oct', k: 'c2VjcmV0' }, { ...jwk, x: 'AA' }, weak, secret]
  const keys = [...others, { ...jwk, kid: 'enc', use: 'enc' }, { ...jwk, kid: 'ops', key_ops: ['encrypt'] }, jwk]
  const url = await serve((_, response) => response.end(JSON.stringify({ keys })))
  expect(await kidsOf({ issuer: url, keysUrl: url })).toEqual(['good'])
})

test.each<[string, RequestListener]>([
  ['the answer has status 503', (_, response) => response.writeHead(503).end()],
  ['the redirect to "/other" is not followed', (_, response) => response.writeHead(302, { location: '/other' }).end()],
  ['is not JSON', (_, response) => response.end('<html>')],
  ['is no key set', (_, response) => response.end('null')],
  ['has no public key', (_, response) => response.end('{"keys":[]}')],
  ['has 101 keys', (_, response) => response.end(JSON.stringify({ keys: Array(101).fill(jwk) }))],
  ['more than 1048576 bytes', (_, response) => response.end(Buffer.alloc(2_000_000, ' '))],
  ['socket hang up', (_, response) => response.destroy()],
  ['aborted', (_, response) => response.write('{', () => response.destroy())],
])('a failure says: %s', async (reason, answer) => {
  const url = await serve(answer)
  await expect(kidsOf({ issuer: url, keysUrl: url })).rejects.toThrow(reason)
})

test('an answer that stalls in the middle ends with the signal', async () => {
  const late = new AbortController()
  const url = await serve((_, response) => response.write('{', () => setTimeout(() => late.abort(), 10)))
  await expect(kidsOf({ issuer: url, keysUrl: url }, late.signal)).rejects.toThrow('no answer in time')
})

test('an answer that switches protocols ends with the signal', async () => {
  const late = new AbortController()
  const url = await serve(({ socket }) => {
    socket.once('close', () => late.abort())
    socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n')
  })
  await expect(kidsOf({ issuer: url, keysUrl: url }, late.signal)).rejects.toThrow('no answer in time')
})

test('discovery does not lead from TLS to plain HTTP', async () => {
  const { ca, cert, key } = await nodeFiles(await testAuthority('company'), 1)
  const jwksUri = await serve((_, response) => response.end(JSON.stringify({ keys: [jwk] })))
  const server = createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, (request, response) =>
    response.end(JSON.stringify({ issuer: `https://${request.headers.host}`, jwks_uri: jwksUri })),
  ).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  await expect(kidsOf({ issuer, ca })).rejects.toThrow('must begin with https://')
})

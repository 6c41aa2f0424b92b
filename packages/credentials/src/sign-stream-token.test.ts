/** What `signStreamToken` writes, checked without jose; and the keys that it and `millrace tokens` take. */
import { createPrivateKey, generateKeyPairSync, type KeyObject, verify, webcrypto } from 'node:crypto'
import { afterEach, expect, test, vi } from 'vitest'
import { withoutTokens } from './secret-text.ts'
import { type StreamTokenOptions, signStreamToken } from './sign-stream-token.ts'
import { signerKeyBytes, signerKeyFrom, signerPublicKey } from './signer-key.ts'
import { isWithinPrefix } from './stream-token.ts'
import { newToken } from './tokens.ts'

const { privateKey, publicKey } = generateKeyPairSync('ed25519')
const rsa = generateKeyPairSync('rsa', { modulusLength: 512 })
const pem = (key: KeyObject): string =>
  String(key.export({ type: key.type === 'private' ? 'pkcs8' : 'spki', format: 'pem' }))
const OPTIONS = { key: pem(privateKey), signer: 'chat', topic: 'chats', prefix: 'user-7/', allow: 'read' } as const
const sign = (changes: object = {}): Promise<string> => signStreamToken({ ...OPTIONS, ...changes })

function opened(token: string): { header: object; claims: { iat: number; exp: number } } {
  const [header = '', claims = '', signature = ''] = token.split('.')
  expect(verify(null, Buffer.from(`${header}.${claims}`), publicKey, Buffer.from(signature, 'base64url'))).toBe(true)
  const json = (part: string) => JSON.parse(Buffer.from(part, 'base64url').toString())
  return { header: json(header), claims: json(claims) }
}

afterEach(() => void vi.restoreAllMocks())

test('a token has the documented header and claims, and counts for 15 minutes', async () => {
  vi.spyOn(Date, 'now').mockReturnValue(1_800_000_000_000)
  expect(opened(await sign())).toEqual({
    header: { alg: 'EdDSA', typ: 'millrace-stream+jwt' },
    claims: { iss: 'chat', topic: 'chats', prefix: 'user-7/', allow: 'read', iat: 1_800_000_000, exp: 1_800_000_900 },
  })
})

test.each([
  [1_000, 2],
  [3_600_000, 3_600],
])('ttlMs %i is rounded up, but never beyond an hour', async (ttlMs, seconds) => {
  vi.spyOn(Date, 'now').mockReturnValue(1_800_000_000_999)
  const { iat, exp } = opened(await sign({ ttlMs })).claims
  expect(exp - iat).toBe(seconds)
})

const FORMS: Readonly<Record<string, (text: string) => string>> = {
  CRLF: text => text.replaceAll('\n', '\r\n'),
  'UTF-16': text => Buffer.from(`\uFEFF${text}`, 'utf16le').toString(),
  'a byte order mark': text => `\uFEFF${text}`,
  'one line of a variable': text => `"${text.replaceAll('\n', '\\n')}"`,
}

test.each(Object.keys(FORMS))('both keys may come with %s', async form => {
  opened(await sign({ key: FORMS[form]!(pem(privateKey)) }))
  const read = signerPublicKey('key', FORMS[form]!(pem(publicKey)))
  expect(signerKeyFrom(signerKeyBytes(read)).equals(publicKey)).toBe(true)
})

test('the private key may be bytes, a KeyObject or a CryptoKey', async () => {
  const der = privateKey.export({ type: 'pkcs8', format: 'der' })
  const cryptoKey = await webcrypto.subtle.importKey('pkcs8', der, 'Ed25519', false, ['sign'])
  for (const key of [Buffer.from(OPTIONS.key), createPrivateKey(OPTIONS.key), cryptoKey]) opened(await sign({ key }))
})

const ENCRYPTED = privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' })

test.each<[Partial<Record<keyof StreamTokenOptions | 'ttl', unknown>>, RegExp]>([
  [{ key: undefined }, /^key: is missing/],
  [{ key: './chat.key' }, /^key is not PEM text/],
  [{ key: pem(publicKey) }, /^key has a PUBLIC KEY; expected -----BEGIN PRIVATE KEY/],
  [{ key: publicKey }, /^key is a public key/],
  [{ key: pem(rsa.privateKey) }, /^key is a key for RSA, and signers need Ed25519/],
  [{ key: rsa.privateKey }, /^key is a key for RSA/],
  [{ key: ENCRYPTED }, /^key is encrypted/],
  [{ key: OPTIONS.key.replaceAll('PRIVATE', 'OPENSSH PRIVATE') }, /^key is in the format of OpenSSH/],
  [{ key: OPTIONS.key.replace(/\n.{20}/, '\n') }, /^key is damaged/],
  [{ signer: undefined }, /^signer: must be the name/],
  [{ signer: OPTIONS.key }, /^signer: must be the name/],
  [{ signer: newToken() }, /^signer: must be the name/],
  [{ topic: 'chats*' }, /^topic: /],
  [{ prefix: '' }, /^prefix: must be the name of a stream/],
  [{ prefix: '/' }, /^prefix: /],
  [{ prefix: 'user-7/../' }, /^prefix: .* no part between slashes/],
  [{ prefix: 'user-7/*' }, /^prefix: leave the \* out/],
  [{ allow: 'append' }, /^allow: must be "read" or "write"/],
  [{ ttlMs: 900 }, /^ttlMs: must be milliseconds/],
  [{ ttlMs: 3_600_001 }, /^ttlMs: /],
  [{ ttlMs: Number.NaN }, /^ttlMs: /],
  [{ ttl: 1_000 }, /ttlMs/],
])('refuses options, and shows no key (%#)', async (changes, message) => {
  const error = await sign(changes).catch(error => error)
  expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringMatching(message) })
  expect(error.message).not.toMatch(/[\w+/]{40}/)
})

test.each([
  [pem(privateKey), /has a private key.* openssl pkey -in KEY -pubout/],
  [pem(publicKey) + pem(privateKey), /has a private key/],
  [pem(publicKey) + pem(publicKey), /has 2 keys/],
  [pem(rsa.publicKey), /is a key for RSA, and signers need Ed25519/],
  [pem(generateKeyPairSync('x25519').publicKey), /is a key for X25519/],
  [`ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)} ann@laptop`, /is in the format of OpenSSH/],
  ['', /is empty/],
])('says what a file has instead of one public key (%#)', (text, message) => {
  expect(() => signerPublicKey('chat.pub', text)).toThrow(message)
})

test.each([
  ['user-7/', 'user-7/a/b', true],
  ['user-7/', 'user-7', false],
  ['user-7/', 'user-70/a', false],
  ['user-7', 'user-7', true],
  ['user-7', 'user-7/a', true],
  ['user-7', 'user-70', false],
  ['user-7', 'user-70/a', false],
  ['user-7', 'x/user-7', false],
])('the prefix %s and the stream %s: %s', (prefix, stream, isWithin) => {
  expect(isWithinPrefix(prefix, stream)).toBe(isWithin)
})

test('a signed token is left out of texts', async () => {
  expect(withoutTokens(`GET /a?token=${await sign()}&live=sse`)).toBe('GET /a?token=(a token)&live=sse')
})

/** Which signed tokens a node accepts, for what, and at what cost. Tokens are put together by hand, as another language would. */
import { createHmac, generateKeyPairSync, type KeyObject, sign, webcrypto } from 'node:crypto'
import { EventEmitter } from 'node:events'
import { signerKeyBytes } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import type { GrantInfo, IdentityInfo } from '@millrace/topics'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { AccessControl } from './access-control.ts'
import type { CallAccess } from './call-access.ts'
import { FailedLogins } from './failed-logins.ts'
import { claimsOf, type SignedClaims } from './signed-token.ts'
import { SignedTokens } from './signed-tokens.ts'

const { READ, APPEND, KNOWN_OR_SIGNED } = Permission
const pair = generateKeyPairSync('ed25519')
const otherPair = generateKeyPairSync('ed25519')
const NOW = Math.floor(Date.now() / 1_000)
const HEADER = { alg: 'EdDSA', typ: 'millrace-stream+jwt' }
const CLAIMS = { iss: 'chat', topic: 'chats', prefix: 'user-7/', allow: 'write', iat: NOW, exp: NOW + 900 }

function unsigned(claims: object = {}, header: object = {}): string {
  const parts = [
    { ...HEADER, ...header },
    { ...CLAIMS, ...claims },
  ]
  return parts.map(part => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
}

function signed(claims: object = {}, header: object = {}, key = pair.privateKey): string {
  const text = unsigned(claims, header)
  return `${text}.${sign(null, Buffer.from(text), key).toString('base64url')}`
}

function signerWith(key: KeyObject, grant: GrantInfo = { permission: 'stream', topics: 'chats/*' }): IdentityInfo {
  return {
    id: 1,
    name: 'chat',
    grants: [grant],
    limits: { bytesPerSecond: 0, requestsPerSecond: 0, connections: 0, reads: 0 },
    usesCertificate: false,
    signerKey: Buffer.from(signerKeyBytes(key)).toString('hex'),
    createTimeMs: 0,
  }
}

let signer: IdentityInfo | undefined
let control: AccessControl
const named = (name: string): IdentityInfo | undefined => (name === 'chat' ? signer : undefined)
const contact = { isCurrent: true, established: Promise.resolve(), refresh: vi.fn(async () => true) }
/** Called for each token that goes through the delay for wrong ones. */
const delay = vi.fn(() => 0)

beforeEach(() => {
  signer = signerWith(pair.publicKey)
  contact.isCurrent = true
  contact.refresh.mockReset()
  delay.mockClear()
  vi.spyOn(FailedLogins.prototype, 'note').mockImplementation(delay)
  const identities = { named, isEmpty: () => false, withToken: () => undefined }
  control = new AccessControl({
    isEnabled: true,
    nodeId: 1,
    clusterId: 'chat',
    heldBytesMax: 2 ** 28,
    identities: identities as never,
    isMember: () => true,
    contact,
    noteUses: async () => undefined,
    log: { info: vi.fn(), warn: vi.fn() },
  })
})
afterEach(() => void vi.restoreAllMocks())

function accessOf(token: string): CallAccess | Promise<CallAccess> {
  const sender = { address: '127.0.0.1', presented: { type: 'none' }, connection: new EventEmitter() } as const
  return control.ofSender({ ...sender, authorization: `Bearer ${token}` })
}

/** `yes`, or the code and message of the refusal. */
function outcome(check: () => void): string {
  try {
    check()
    return 'yes'
  } catch (error) {
    const { code, message } = error as { code: string; message: string }
    return `${code}: ${message}`
  }
}

async function use(token: string, need: Permission = READ, stream = 'user-7/a', topic = 'chats'): Promise<string> {
  const access = await accessOf(token)
  return outcome(() => access.requireStream(need, topic, stream))
}

test('a valid token is verified once, without the leader of the catalogue and without a delay', async () => {
  const verify = vi.spyOn(webcrypto.subtle, 'verify')
  expect(await use(signed(), APPEND)).toBe('yes')
  expect(accessOf(signed())).toMatchObject({ isKnown: true, identity: 'chat' })
  expect(verify).toHaveBeenCalledOnce()
  expect([contact.refresh.mock.calls, delay.mock.calls]).toEqual([[], []])
})

test('an expired token is refused at once, and the answer says so', async () => {
  const token = signed({ iat: NOW - 900, exp: NOW })
  expect(accessOf(token)).toMatchObject({ isKnown: false })
  expect(await use(token)).toMatch(/^UNAUTHENTICATED: the signed token expired at 20.*Z: get a new one/)
  expect([contact.refresh.mock.calls, delay.mock.calls]).toEqual([[], []])
})

const HS256 = unsigned({}, { alg: 'HS256' })
const WITH_PUBLIC_KEY = createHmac('sha256', signerKeyBytes(pair.publicKey)).update(HS256).digest('base64url')

test.each<[string, string, RegExp]>([
  ['another key', signed({}, {}, otherPair.privateKey), /signer "chat" did not sign it/],
  ['another signer', signed({ iss: 'mail' }), /signer "mail" did not sign it/],
  ['changed claims', `${unsigned({ prefix: 'user-7' })}.${signed().split('.')[2]}`, /did not sign it/],
  ['no signature', `${unsigned()}.`, /did not sign it/],
  ['half a signature', signed().slice(0, -40), /did not sign it/],
  ['the algorithm none', `${unsigned({}, { alg: 'none' })}.`, /must have "alg": "EdDSA"/],
  ['the algorithm HS256', `${HS256}.${WITH_PUBLIC_KEY}`, /must have "alg": "EdDSA"/],
  ['another type', signed({}, { typ: 'JWT' }), /must have "typ": "millrace-stream\+jwt"/],
  ['an extension', signed({}, { crit: ['b64'], b64: false }), /must not have "crit"/],
  ['no JSON', 'eyJhbGci.eyJpc3Mi.AAAA', /cannot be decoded/],
  ['no end', signed({ exp: undefined }), /needs the claims iat and exp/],
  ['times in milliseconds', signed({ iat: NOW * 1_000, exp: NOW * 1_000 + 900 }), /must be seconds since 1970/],
  ['more than an hour', signed({ exp: NOW + 3_601 }), /more than one hour/],
  ['a beginning next year', signed({ iat: NOW + 31e6, exp: NOW + 31e6 + 900 }), /it begins in \d+ s/],
  ['a late nbf', signed({ nbf: NOW + 800 }), /it begins in \d+ s/],
  ['an audience', signed({ aud: 'billing' }), /audience/],
  ['no signer', signed({ iss: undefined }), /claim iss/],
  ['an empty prefix', signed({ prefix: '' }), /claim prefix/],
  ['an unknown right', signed({ allow: 'all' }), /claim allow/],
  ['too many claims', signed({ more: 'x'.repeat(4_000) }), /longer than 4096/],
])('a token with %s is refused as a wrong one', async (_, token, reason) => {
  // A valid token that is kept must not help one that is like it.
  expect(await use(signed())).toBe('yes')
  const access = await accessOf(token)
  const refusal = outcome(() => access.requireStream(READ, 'chats', 'user-7/a'))
  expect(refusal).toMatch(/^UNAUTHENTICATED: the signed token is not valid: /)
  expect(refusal).toMatch(reason)
  expect(refusal).not.toContain('eyJ')
  expect(access).toMatchObject({ isKnown: false, identity: '' })
  expect(delay).toHaveBeenCalledOnce()
})

test('a token may be for a whole hour, from a signer whose clock is a little ahead', async () => {
  expect(await use(signed({ iat: NOW + 50, exp: NOW + 3_650 }))).toBe('yes')
})

test('a token is for its topic, prefix and right', async () => {
  const denied =
    /^PERMISSION_DENIED: the signed token may not .*: it is only for reading the streams at user-7\/ of topic chats$/
  signer = signerWith(pair.publicKey, { permission: 'stream', topics: '*/*' })
  const token = signed({ allow: 'read' })
  expect(await use(token)).toBe('yes')
  expect(await use(token, APPEND)).toMatch(denied)
  expect(await use(token, READ, 'user-70/a')).toMatch(denied)
  expect(await use(token, READ, 'user-7/a', 'chats2')).toMatch(denied)
})

test('a token can do no more than its signer', async () => {
  signer = signerWith(pair.publicKey, { permission: 'stream', topics: 'chats/user-7/public/*' })
  expect(await use(signed(), APPEND, 'user-7/public/a')).toBe('yes')
  expect(await use(signed())).toMatch(/^PERMISSION_DENIED: chat may not read stream user-7\/a of topic chats/)
  signer = signerWith(pair.publicKey, { permission: 'read', topics: 'chats' })
  expect(await use(signed())).toBe('yes')
  expect(await use(signed(), APPEND)).toMatch(/^PERMISSION_DENIED: chat may not write to stream/)
})

test('a token is for nothing but streams, whatever its signer may do', async () => {
  signer = signerWith(pair.publicKey, { permission: 'administer', topics: '' })
  const access = await accessOf(signed())
  const needs = Object.values(Permission)
  expect(needs.filter(need => access.may(need) || access.may(need, 'chats'))).toEqual([KNOWN_OR_SIGNED])
})

test.each<[string, () => unknown, RegExp]>([
  ['the signer is revoked', () => (signer = undefined), /did not sign it/],
  ['the signer gets another key', () => (signer = signerWith(otherPair.publicKey)), /did not sign it/],
  ['the signer ends', () => (signer = { ...signer!, expireTimeMs: 1 }), /identity chat ended at/],
  ['the node is out of touch', () => (contact.isCurrent = false), /^NO_LEADER/],
])('open calls and new ones are refused when %s', async (_, change, refusal) => {
  const open = await accessOf(signed())
  open.requireStream(READ, 'chats', 'user-7/a')
  expect(outcome(() => open.recheck())).toBe('yes')
  change()
  expect(outcome(() => open.recheck())).toMatch(refusal)
  expect(open.isKnown).toBe(false)
  expect(await use(signed())).toMatch(refusal)
})

test('an open call ends with its token, and so does what was kept of the token', async () => {
  const token = signed({ exp: Date.now() / 1_000 + 1 })
  const open = await accessOf(token)
  await vi.waitFor(
    () => expect(outcome(() => open.recheck())).toMatch(/^UNAUTHENTICATED: the signed token expired/),
    5_000,
  )
  expect(open.isKnown).toBe(false)
  expect(await use(token)).toMatch(/^UNAUTHENTICATED: the signed token expired/)
  expect(delay).not.toHaveBeenCalled()
})

test.each([
  ['is new', undefined],
  ['has a new key', signerWith(otherPair.publicKey)],
])('the leader of the catalogue is asked whether the signer %s', async (_, before) => {
  signer = before
  contact.refresh.mockImplementation(async () => {
    signer = signerWith(pair.publicKey)
    return true
  })
  expect(await use(signed())).toBe('yes')
  expect(delay).not.toHaveBeenCalled()
})

test.each([
  ['a signed token', signed({ iss: 'mail' })],
  ['the token of an identity', 'millrace_new'],
])('%s is not called wrong by a node that could not catch up', async (_, token) => {
  contact.refresh.mockResolvedValueOnce(false)
  expect(await use(token)).toMatch(/^NO_LEADER/)
  // The contact returns during the delay for wrong tokens.
  contact.isCurrent = false
  delay.mockImplementationOnce(() => {
    contact.isCurrent = true
    return 0
  })
  expect(await use(token)).toMatch(/^NO_LEADER/)
  expect(await use(token)).toMatch(/^UNAUTHENTICATED/)
})

test('only so many verified tokens are kept', async () => {
  const kept = new SignedTokens({ named }, 2)
  const tokens = ['a', 'b', 'c'].map(prefix => signed({ prefix }))
  for (const token of tokens) await kept.verify(token, claimsOf(token, Date.now()) as SignedClaims, signer)
  expect(tokens.map(token => kept.known(token)?.prefix)).toEqual([undefined, 'b', 'c'])
})

/** The rules for new identities, and their conversion from requests. */
import { create } from '@bufbuild/protobuf'
import { IdentitySchema, Permission } from '@millrace/proto'
import { expect, test } from 'vitest'
import { identityNamed, NO_LIMITS, tokenHashOf } from '../testing/identity-fixture.ts'
import { checkNewIdentity, type NewIdentity } from './identity-info.ts'
import { grantedPermission, identityMessage, newIdentityOf, wirePermission } from './identity-message.ts'

const NOW_MS = Date.UTC(2026, 0, 31)
const check = (name: string, changes: Partial<NewIdentity> = {}, tokenHash = tokenHashOf(1)) =>
  checkNewIdentity({ identity: identityNamed(name, changes), tokenHash, onlyFirst: false }, NOW_MS)

test.each(['a', '0-day_x', 'billing.worker', 'ann@example.com', 'x'.repeat(128)])('the name %s is valid', name => {
  expect(() => check(name)).not.toThrow()
})

test.each(['', '@home', '-flag', '.', 'a b', 'a\n', 'grüße', 'a/b', 'x'.repeat(129), 'x'.repeat(9_999)])(
  'the name %j is refused with the rule',
  name => {
    const message = expect.stringMatching(/^identity name ".{0,141}": must be 1 to 128 .* letter or digit first$/)
    expect(() => check(name)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT', message }))
  },
)

test('grants name a topic, the beginning of names, or nothing for the whole cluster', () => {
  const grants: NewIdentity['grants'] = [
    { permission: 'append', topics: 'orders' },
    { permission: 'read', topics: 'orders.*' },
    { permission: 'consume', topics: '*' },
    { permission: 'consume', topics: 'orders/billing' },
    { permission: 'consume', topics: '*/billing.*' },
    { permission: 'manage', topics: 'x'.repeat(120) },
    { permission: 'monitor', topics: '' },
    { permission: 'backup', topics: '' },
    { permission: 'administer', topics: '' },
  ]
  expect(() => check('a', { grants })).not.toThrow()
})

test.each([
  ['read', '', /read for "": must name a topic, or the beginning of names followed by \*; topic name ""/],
  ['read', 'a b', /topic name "a b": must be 1 to 249/],
  ['append', '*.orders', /topic name "\*\.orders"/],
  ['append', 'orders**', /topic name "orders\*"/],
  ['consume', 'orders/', /for "orders\/": .* group name "": must be 1 to 249/],
  ['consume', '/billing', /topic name "": must be 1 to 249/],
  ['consume', 'orders/grün', /group name "grün"/],
  ['read', 'orders/billing', /only consume can be for one group: use read:orders, or consume:orders\/billing/],
  ['monitor', '*', /monitor is for the whole cluster, not for topics: leave "\*" out/],
  ['backup', 'orders', /backup is for the whole cluster/],
  ['administer', 'orders', /administer is for the whole cluster/],
] as const)('a grant of %s for %j is refused with the rule', (permission, topics, message) => {
  const refused = () => check('a', { grants: [{ permission, topics }] })
  expect(refused).toThrow(
    expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringMatching(message) }),
  )
})

test('more grants than the limit are refused', () => {
  const grants = Array.from({ length: 1_001 }, () => ({ permission: 'read', topics: 'a' }) as const)
  expect(() => check('a', { grants })).toThrow('1001 grants, above the limit of 1000 (grantsPerIdentityMax)')
  expect(() => check('a', { grants: grants.slice(1) })).not.toThrow()
})

test.each([
  ['bytesPerSecond', 2 ** 53, 2 ** 53 - 1],
  ['requestsPerSecond', 2 ** 32, 2 ** 32 - 1],
  ['connections', -1, 2 ** 32 - 1],
  ['reads', 0.5, 2 ** 32 - 1],
])('%s %d is refused with the range', (limit, value, max) => {
  expect(() => check('a', { limits: { ...NO_LIMITS, [limit]: value } })).toThrow(
    `${limit} ${value}: must be 0 to ${max}`,
  )
  expect(() => check('a', { limits: { ...NO_LIMITS, [limit]: max } })).not.toThrow()
})

test.each([
  [NOW_MS, /expiry time 2026-01-31T00:00:00.000Z is in the past/],
  [-1, /must be milliseconds since 1970/],
  [Number.NaN, /must be milliseconds since 1970/],
  [2 ** 53 - 1, /must be milliseconds since 1970/],
])('the end %d is refused', (expireTimeMs, message) => {
  expect(() => check('a', { expireTimeMs })).toThrow(message)
  expect(() => check('a', { expireTimeMs: NOW_MS + 1 })).not.toThrow()
})

test('an identity has the hash of a token or uses a certificate', () => {
  const none = new Uint8Array(0)
  expect(() => check('a', {}, none)).toThrow('the hash of the token has 0 bytes: must be its SHA-256, 32 bytes')
  expect(() => check('a', {}, new Uint8Array(33))).toThrow('has 33 bytes')
  expect(() => check('a', { usesCertificate: true }, none)).not.toThrow()
  expect(() => check('a', { usesCertificate: true })).toThrow('it uses a certificate, so it has no token')
})

test('permissions that can be granted have a name, and others none', () => {
  const wire = [1, 2, 3, 4, 5, 6] as const
  const names = ['append', 'read', 'consume', 'manage', 'monitor', 'administer'] as const
  expect(wire.map(grantedPermission)).toEqual(names)
  expect(names.map(wirePermission)).toEqual(wire)
  const others = [Permission.UNSPECIFIED, Permission.KNOW_TOPIC, Permission.KNOWN, Permission.NODE, 50 as Permission]
  expect(others.map(grantedPermission)).toEqual(others.map(() => undefined))
})

test('a request becomes an identity, and is refused for a permission that cannot be granted', () => {
  const limits = { bytesPerSecond: 2 ** 40, requestsPerSecond: 1, connections: 2, reads: 3 }
  const identity = identityNamed('a', { limits, usesCertificate: true })
  expect(newIdentityOf(identityMessage(identity))).toEqual(identity)
  expect(newIdentityOf(create(IdentitySchema, { name: 'b' }))).toEqual(identityNamed('b', { grants: [] }))
  const lasting = identityNamed('c', { expireTimeMs: NOW_MS })
  expect(newIdentityOf(identityMessage(lasting))).toEqual(lasting)
  const allGroups = identityNamed('d', { grants: [{ permission: 'consume', topics: 'orders/*' }] })
  expect(newIdentityOf(identityMessage(allGroups)).grants).toEqual([{ permission: 'consume', topics: 'orders' }])
  const request = (permission: Permission) => () => newIdentityOf(create(IdentitySchema, { grants: [{ permission }] }))
  expect(request(Permission.NODE)).toThrow('PERMISSION_NODE cannot be granted: must be one of append, read, consume')
  expect(request(55 as Permission)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }))
})

const forStreams = (topics: string): Partial<NewIdentity> => ({ grants: [{ permission: 'stream', topics }] })

test.each(['chats/*', '*/*', 'chats.*/user-7/*', 'chats/user-7/a b:c'])(
  'stream:%s is valid, and stored as it is',
  topics => {
    check('a', forStreams(topics))
    expect(newIdentityOf(identityMessage(identityNamed('a', forStreams(topics))))).toMatchObject(forStreams(topics))
  },
)

test.each([
  ['chats', 'say which streams'],
  ['chats/', 'must be a text that is not empty'],
  ['chats/user-7*', 'a * must be the last character and follow a slash'],
  ['chats/*/a', 'a * must be the last character'],
  ['chats/*/*', 'a * must be the last character'],
  ['chats/user-7/', 'no part between slashes may be empty'],
  ['chats//*', 'must be a text that is not empty'],
  ['/a', 'topic'],
])('stream:%s is refused', (topics, why) => {
  expect(() => check('a', forStreams(topics))).toThrow(why)
})

test('a signer has a key, no token, and only permissions that its tokens can use', () => {
  const signer = { ...forStreams('chats/*'), signerKey: 'ab'.repeat(32) }
  const none = new Uint8Array()
  check('a', signer, none)
  check('a', { ...signer, grants: [{ permission: 'read', topics: 'chats' }] }, none)
  expect(() => check('a', signer)).toThrow('it has neither a token nor a certificate')
  expect(() => check('a', { ...signer, usesCertificate: true }, none)).toThrow('neither a token nor a certificate')
  expect(() => check('a', { ...signer, signerKey: 'ab'.repeat(44) }, none)).toThrow('its key has 44 bytes')
  const grants = [{ permission: 'administer', topics: '' }] as const
  expect(() => check('a', { ...signer, grants }, none)).toThrow('a signer cannot administer')
})

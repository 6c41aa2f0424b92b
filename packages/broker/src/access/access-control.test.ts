import { hashToken } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import type { IdentityInfo } from '@millrace/topics'
import { expect, test, vi } from 'vitest'
import { AccessControl } from './access-control.ts'
import { CallAccess } from './call-access.ts'
import { CatalogueContact } from './catalogue-contact.ts'
import type { NoteUses } from './last-uses.ts'
import { NO_TARGET, type Target } from './permissions.ts'

const IDENTITY: IdentityInfo = {
  id: 1,
  name: 'shop',
  grants: [{ permission: 'read', topics: 'orders' }],
  limits: { bytesPerSecond: 0, requestsPerSecond: 0, connections: 0, reads: 0 },
  usesCertificate: false,
  createTimeMs: 0,
}

/** @param known hashes of tokens, all of one identity */
function controlOf(
  isCurrent: boolean,
  known = new Set(['known']),
  refresh = async () => true,
  identity: IdentityInfo = IDENTITY,
  noteUses: NoteUses = async () => undefined,
): AccessControl {
  return new AccessControl({
    isEnabled: true,
    nodeId: 3,
    clusterId: 'orders',
    heldBytesMax: 2 ** 28,
    identities: {
      create: vi.fn(),
      revoke: vi.fn(),
      revokeAccount: vi.fn(),
      readmitAccount: vi.fn(),
      revokedAccount: () => undefined,
      revokedAccounts: () => [],
      assertAccountsSupported: vi.fn(),
      assertSupported: vi.fn(),
      assertUsesSupported: vi.fn(),
      noteUses: vi.fn(),
      usesSinceMs: vi.fn(),
      withToken: hash => (known.has(hash) ? identity : undefined),
      withCertificate: () => (identity.usesCertificate ? identity : undefined),
      named: () => undefined,
      isEmpty: () => known.size === 0,
      list: () => (known.size > 0 ? [identity] : []),
    },
    isMember: node => node === 1,
    contact: { isCurrent, established: Promise.resolve(), refresh },
    noteUses,
    log: { info: vi.fn(), warn: vi.fn() },
  })
}

const token = (hash: string) => ({ type: 'token', hash }) as const
const ORDERS: Target = { topic: 'orders', group: '' }
const { READ, APPEND, NODE, JOIN, KNOWN, MONITOR } = Permission

test('a node that is out of touch with the catalogue trusts no token, and refers to other nodes', () => {
  const control = controlOf(false)
  for (const hash of ['known', 'unknown'])
    expect(() => control.check(token(hash), READ, ORDERS)).toThrow(expect.objectContaining({ code: 'NO_LEADER' }))
  expect(() => control.check({ type: 'node', node: 1 }, READ, ORDERS)).not.toThrow()
})

test.each(['monitor', 'administer'] as const)(
  'out of touch, %s sees the state of the cluster and nothing else',
  permission => {
    const identity = { ...IDENTITY, grants: [...IDENTITY.grants, { permission, topics: '' }] }
    const control = controlOf(false, undefined, undefined, identity)
    const noLeader = expect.objectContaining({ code: 'NO_LEADER' })
    expect(() => control.check(token('known'), MONITOR, NO_TARGET)).not.toThrow()
    for (const need of Object.values(Permission))
      if (typeof need === 'number' && need !== MONITOR)
        expect(() => control.check(token('known'), need, ORDERS)).toThrow(noLeader)
    expect(() => control.check(token('unknown'), MONITOR, NO_TARGET)).toThrow(noLeader)
    const ended = controlOf(false, undefined, undefined, { ...identity, expireTimeMs: 1 })
    for (const other of [ended, controlOf(false)]) {
      expect(() => other.check(token('known'), MONITOR, NO_TARGET)).toThrow(noLeader)
      expect(other.isKnown(token('known'))).toBe(false)
    }
  },
)

test('a token counts for what it was granted', () => {
  const control = controlOf(true)
  expect(() => control.check(token('known'), READ, ORDERS)).not.toThrow()
  expect(() => control.check(token('known'), APPEND, ORDERS)).toThrow('it needs append:orders')
  const other = { topic: 'bills', group: '' }
  expect(() => control.check(token('known'), Permission.KNOW_TOPIC, other)).toThrow(
    'it needs any permission for it, such as read:bills',
  )
  expect(() => control.check(token('unknown'), READ, ORDERS)).toThrow('the token is not valid')
})

test('a token counts until its end', () => {
  const control = (expireTimeMs: number) =>
    controlOf(true, undefined, undefined, { ...IDENTITY, expireTimeMs }).check(token('known'), READ, ORDERS)
  expect(() => control(Date.now() + 60_000)).not.toThrow()
  const message = 'the token of shop ended at 2026-01-31T00:00:00.000Z: an administrator makes a new one'
  expect(() => control(Date.UTC(2026, 0, 31))).toThrow(
    expect.objectContaining({ code: 'UNAUTHENTICATED', message: expect.stringContaining(message) }),
  )
})

test('the first use on a day is noted, and again if that failed', { tags: ['slow'] }, async () => {
  const notes: [number, readonly number[]][] = []
  const noteUses = async (...note: [number, readonly number[]]): Promise<void> => {
    notes.push(note)
    if (notes.length === 1) throw new Error('no leader')
  }
  const today = Math.floor(Date.now() / 86_400_000)
  const control = controlOf(true, undefined, undefined, IDENTITY, noteUses)
  const use = () => control.check(token('known'), READ, ORDERS)
  for (let i = 0; i < 5; i++) use()
  await expect.poll(() => notes, { timeout: 5_000 }).toEqual([[today, [1]]])
  const notesAfterUse = () => {
    use()
    return notes.length
  }
  await expect.poll(notesAfterUse, { timeout: 5_000 }).toBe(2)
  const known = controlOf(true, undefined, undefined, { ...IDENTITY, lastUsedDay: today }, noteUses)
  known.check(token('known'), READ, ORDERS)
  expect(notes).toHaveLength(2)
})

test('a node that does not belong to the cluster may join, and do nothing with records', () => {
  const control = controlOf(true)
  const removed = { type: 'node', node: 2 } as const
  for (const need of [JOIN, KNOWN]) expect(() => control.check(removed, need, NO_TARGET)).not.toThrow()
  for (const need of [READ, NODE]) expect(() => control.check(removed, need, ORDERS)).toThrow('does not belong')
})

test('the refusal of a removed node is counted, and its client may try another node', () => {
  const control = controlOf(true)
  const access = new CallAccess(control, { type: 'node', node: 2 }, '127.0.0.1')
  expect(() => access.require(READ, 'orders')).toThrow(expect.objectContaining({ code: 'NO_LEADER', retryable: true }))
  expect(control.refused.PERMISSION_DENIED).toBe(1)
})

test('the identity of a certificate that was renewed on another node just now counts here, too', async () => {
  const identity = { ...IDENTITY, usesCertificate: true, expireTimeMs: 1 }
  const refresh = async () => {
    identity.expireTimeMs = Number.MAX_SAFE_INTEGER
    return true
  }
  const sender = { address: '127.0.0.1', presented: { type: 'client', name: 'shop' } } as never
  const access = await controlOf(true, undefined, refresh, identity).ofSender(sender)
  expect(() => access.require(READ, 'orders')).not.toThrow()
})

test('a token that was made on another node just now counts here, too', async () => {
  const request = { headers: { authorization: 'Bearer new' }, socket: { remoteAddress: '127.0.0.1' } } as never
  const known = new Set<string>()
  const refresh = async () => {
    known.add(hashToken('new').toString('hex'))
    return true
  }
  const access = await controlOf(true, known, refresh).of(request)
  expect(() => access.require(READ, 'orders')).not.toThrow()
  const other = await controlOf(true).of(request)
  expect(() => other.require(READ, 'orders')).toThrow('the token is not valid')
})

test('a token is not called wrong unless the leader of the catalogue has answered', async () => {
  const request = { headers: { authorization: 'Bearer new' }, socket: { remoteAddress: '127.0.0.1' } } as never
  const access = await controlOf(true, undefined, async () => false).of(request)
  expect(() => access.require(READ, 'orders')).toThrow(expect.objectContaining({ code: 'NO_LEADER', retryable: true }))
})

test('before a new cluster has its first administrator, no token is called wrong', () => {
  const check = () => controlOf(true, new Set()).check(token('known'), READ, ORDERS)
  expect(check).toThrow(expect.objectContaining({ code: 'NO_LEADER', retryable: true }))
})

test('callers with unknown tokens share questions to the leader', async () => {
  const answers: (() => void)[] = []
  const contact = new CatalogueContact(() => new Promise(resolve => answers.push(resolve)))
  const first = contact.refresh()
  await expect.poll(() => answers).toHaveLength(1)
  const later = [contact.refresh(), contact.refresh(), contact.refresh()]
  answers[0]!()
  expect(await first).toBe(true)
  await expect.poll(() => answers).toHaveLength(2)
  answers[1]!()
  expect(await Promise.all(later)).toEqual([true, true, true])
  expect(answers).toHaveLength(2)
})

test('an answer of the leader counts even if nobody waits for it any more', async () => {
  const answer = Promise.withResolvers<void>()
  const contact = new CatalogueContact(() => answer.promise)
  expect([await contact.refresh(), contact.isCurrent]).toEqual([false, false])
  answer.resolve()
  await contact.established
  expect(contact.isCurrent).toBe(true)
})

test('contact with the catalogue is over when its leader no longer answers', async () => {
  let isAnswering = true
  const contact = new CatalogueContact(
    () => (isAnswering ? Promise.resolve() : Promise.reject(new Error('no leader'))),
    { trustedMs: 100, intervalMs: 10 },
  )
  expect(contact.isCurrent).toBe(false)
  void contact.watch()
  await contact.established
  expect(contact.isCurrent).toBe(true)
  isAnswering = false
  await expect.poll(() => contact.isCurrent).toBe(false)
  isAnswering = true
  await expect.poll(() => contact.isCurrent).toBe(true)
  contact.close()
})

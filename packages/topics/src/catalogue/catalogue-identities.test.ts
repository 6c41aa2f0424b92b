/** Identities in the catalogue: what commands do and refuse, and that checkpoints and snapshots keep them. */
import { create, toBinary } from '@bufbuild/protobuf'
import { MemorySnapshotStore } from '@millrace/log-store/memory'
import { CatalogueCommandSchema, type Identity, Permission } from '@millrace/proto'
import { FEATURE_LEVEL, FrameKind } from '@millrace/record'
import { beforeEach, describe, expect, test } from 'vitest'
import { identityMessage } from '../base/identity-message.ts'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { FakeGroup } from '../testing/fake-group.ts'
import { identityNamed } from '../testing/identity-fixture.ts'
import { type CatalogueCommand, decodeCommand, encodeCommand } from './catalogue-command.ts'
import { CatalogueIdentities } from './catalogue-identities.ts'
import { CatalogueMachine } from './catalogue-machine.ts'
import type { CatalogueResult } from './catalogue-result.ts'

type Create = CatalogueCommand & { type: 'createIdentity' }

const HASH = 'ab'.repeat(32)
const OTHER_HASH = 'cd'.repeat(32)
const ANN = 'https://login.example.com#ann'
const BOB = 'https://login.example.com#bob'

let group: FakeGroup
let stateStore: MemoryStateStore
let machine: CatalogueMachine
beforeEach(async () => {
  stateStore = new MemoryStateStore()
  group = await FakeGroup.create(0, () => machineOn(stateStore))
  machine = group.machine as CatalogueMachine
})

function machineOn(store: MemoryStateStore, onApplied: () => void = () => undefined): CatalogueMachine {
  const snapshotStore = new MemorySnapshotStore()
  const stored = store.load(0)
  const onLeadership = (): void => undefined
  return new CatalogueMachine({ stateStore: store, stored, base: { index: 1 }, snapshotStore, onApplied, onLeadership })
}

function run(command: CatalogueCommand): CatalogueResult {
  const frame = group.append({ kind: FrameKind.command, payload: encodeCommand(command, FEATURE_LEVEL) })
  return machine.apply([frame])![0] as CatalogueResult
}

const creating = (name: string, tokenHash: string, changes: Partial<Create> = {}): Create => ({
  type: 'createIdentity',
  identity: identityNamed(name),
  tokenHash,
  onlyFirst: false,
  ...changes,
})
const byCertificate = (name: string): Create =>
  creating(name, '', { identity: identityNamed(name, { usesCertificate: true }) })

describe('create', () => {
  test('gives an id and the time of the entry, and the identity is found', () => {
    const result = run(creating('billing', HASH))
    const identity = { ...identityNamed('billing'), id: 1, createTimeMs: group.now }
    expect(result).toEqual({ type: 'identity', identity })
    const { identities } = machine.state
    expect([identities.named('billing'), identities.withTokenHash(HASH)]).toEqual([identity, identity])
    expect(identities.get(1)).toEqual({ info: identity, tokenHash: HASH })
    run(byCertificate('ann@example.com'))
    run(byCertificate('Zoe'))
    expect(identities.list().map(({ name }) => name)).toEqual(['Zoe', 'ann@example.com', 'billing'])
    expect(identities.withTokenHash('')).toBeUndefined()
  })

  test('refuses a name or token that is taken', () => {
    run(creating('billing', HASH))
    const refusal = (message: string) => ({ type: 'refused', error: { code: 'INVALID_ARGUMENT', message } })
    expect(run(creating('billing', OTHER_HASH))).toMatchObject(
      refusal('identity billing exists: revoke it first, or choose another name'),
    )
    expect(run(creating('orders', HASH))).toMatchObject(refusal('identity orders: its token is in use: make a new one'))
    expect(machine.state.identities.list()).toHaveLength(1)
  })

  test('of only the first one is refused if there has ever been another, also after a restart', async () => {
    expect(run(creating('init', HASH, { onlyFirst: true }))).toMatchObject({ type: 'identity' })
    run({ type: 'revokeIdentity', name: 'init' })
    await machine.checkpoint()
    machine = machineOn(stateStore)
    expect(machine.state.identities.list()).toEqual([])
    const message = 'identity init cannot be the first one: the cluster has, or had, another one'
    expect(run(creating('init', HASH, { onlyFirst: true }))).toMatchObject({ type: 'refused', error: { message } })
    expect(run(creating('init', HASH))).toMatchObject({ identity: { id: 2 } })
  })

  test('refuses more than the limit', () => {
    const identities = Array.from({ length: TOPIC_LIMITS.identitiesMax }, (_, i) => {
      const info = { ...identityNamed(`i${i}`, { usesCertificate: true }), id: i + 1, createTimeMs: 0 }
      return { info, tokenHash: '' }
    })
    const contents = { identities, nextIdentity: identities.length + 1, revocations: [], nextRevocation: 1 }
    const full = new CatalogueIdentities(contents, () => undefined)
    expect(full.create(byCertificate('more'), 0)).toMatchObject({
      error: { code: 'INVALID_ARGUMENT', message: expect.stringMatching(/has 10000 identities.*identitiesMax/) },
    })
    full.revoke('i7')
    expect(full.create(byCertificate('more'), 0)).toMatchObject({ identity: { id: 10_001 } })
  })
})

test('revoke removes the identity and its token, and refuses an unknown name', () => {
  run(creating('billing', HASH))
  expect(run({ type: 'revokeIdentity', name: 'billing' })).toEqual({ type: 'deleted' })
  const { identities } = machine.state
  expect([identities.named('billing'), identities.withTokenHash(HASH), identities.get(1)]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
  const error = { code: 'INVALID_ARGUMENT', message: 'there is no identity billing' }
  expect(run({ type: 'revokeIdentity', name: 'billing' })).toMatchObject({ type: 'refused', error })
  expect(run(creating('billing', HASH))).toMatchObject({ identity: { id: 2 } })
})

describe('an account', () => {
  test('is revoked from the time of the first entry on, until it is readmitted', () => {
    const { identities } = machine.state
    run({ type: 'revokeAccount', name: BOB })
    const bob = { name: BOB, revokeTimeMs: group.now }
    expect([identities.revokedAccount(BOB), identities.revokedAccount(ANN)]).toEqual([bob, undefined])
    expect(run({ type: 'revokeAccount', name: BOB })).toEqual({ type: 'noted' })
    run({ type: 'revokeAccount', name: ANN })
    const ann = { name: ANN, revokeTimeMs: group.now }
    expect(identities.revokedAccounts()).toEqual([ann, bob])

    expect(run({ type: 'readmitAccount', name: BOB })).toEqual({ type: 'deleted' })
    expect([identities.revokedAccount(BOB), identities.revokedAccounts()]).toEqual([undefined, [ann]])
    const error = { code: 'INVALID_ARGUMENT', message: expect.stringContaining(`account ${BOB} is not revoked`) }
    expect(run({ type: 'readmitAccount', name: BOB })).toMatchObject({ type: 'refused', error })
  })

  test('that is revoked does not count as the first identity', () => {
    run({ type: 'revokeAccount', name: ANN })
    expect(machine.state.identities.isEmpty).toBe(true)
    expect(run(creating('init', HASH, { onlyFirst: true }))).toMatchObject({ identity: { id: 1 } })
  })

  test('is not revoked above the limit, unless it is revoked already', () => {
    const { identities } = machine.state
    for (let i = 0; i < TOPIC_LIMITS.revokedAccountsMax; i++) identities.revokeAccount(`${BOB}${i}`, 0)
    expect(identities.revokeAccount(ANN, 0)).toMatchObject({
      error: { code: 'INVALID_ARGUMENT', message: expect.stringMatching(/10000 revoked accounts.*revokedAccountsMax/) },
    })
    expect(identities.revokedAccount(ANN)).toBeUndefined()
    expect(identities.revokeAccount(`${BOB}7`, 0)).toEqual({ type: 'noted' })
    identities.readmitAccount(`${BOB}7`)
    expect(identities.revokeAccount(ANN, 0)).toEqual({ type: 'noted' })
  })
})

test('every change is counted, a refusal is not', () => {
  const { identities } = machine.state
  const steps = [
    creating('a', HASH),
    creating('a', OTHER_HASH),
    creating('b', OTHER_HASH),
    { type: 'revokeIdentity', name: 'a' },
    { type: 'revokeIdentity', name: 'a' },
    creating('a', HASH),
    { type: 'revokeAccount', name: ANN },
    { type: 'revokeAccount', name: ANN },
    { type: 'readmitAccount', name: ANN },
    { type: 'readmitAccount', name: ANN },
    { type: 'revokeAccount', name: ANN },
  ] as const
  const counts = steps.map(step => {
    run(step)
    return identities.changes
  })
  expect(counts).toEqual([1, 1, 2, 3, 3, 4, 5, 5, 6, 6, 7])
})

describe('commands', () => {
  test('stay the same when they are encoded and decoded', () => {
    const limits = { bytesPerSecond: 2 ** 40, requestsPerSecond: 2, connections: 3, reads: 4 }
    const permissions = ['append', 'read', 'consume', 'manage', 'monitor', 'administer'] as const
    const grants = permissions.map((permission, i) => ({ permission, topics: i < 4 ? `topic-${i}*` : '' }))
    const command = creating('a', HASH, { identity: identityNamed('a', { limits, grants }), onlyFirst: true })
    const ending = creating('c', HASH, { identity: identityNamed('c', { expireTimeMs: 1_790_000_000_000 }) })
    const uses = { type: 'noteUses', day: 20_000, identities: [1, 3] } as const
    for (const one of [command, ending, uses, byCertificate('b'), { type: 'revokeIdentity', name: 'a' } as const])
      expect(decodeCommand(encodeCommand(one, FEATURE_LEVEL))).toEqual(one)
  })

  const UNKNOWN = [{ no: 99, wireType: 0, data: Uint8Array.of(1) }]

  test.each<readonly [string, (identity: Identity) => unknown]>([
    ['permission', ({ grants }) => (grants[0]!.permission = 99 as Permission)],
    ['permission to grant', ({ grants }) => (grants[0]!.permission = Permission.NODE)],
    ['field of a grant', ({ grants }) => (grants[0]!.$unknown = UNKNOWN)],
    ['field of the limits', ({ limits }) => (limits!.$unknown = UNKNOWN)],
    ['field of the identity', identity => (identity.$unknown = UNKNOWN)],
  ])('with an unknown %s halt the replica', (_what, change) => {
    const identity = identityMessage(identityNamed('a'))
    change(identity)
    const message = create(CatalogueCommandSchema, { command: { case: 'createIdentity', value: { identity } } })
    const frame = group.append({ kind: FrameKind.command, payload: toBinary(CatalogueCommandSchema, message) })
    expect(() => machine.apply([frame])).toThrow(/newer software/)
  })
})

test('the last day of use is kept, and the first that was noted', async () => {
  const { identities } = machine.state
  run(creating('a', HASH, { identity: identityNamed('a', { expireTimeMs: 1_790_000_000_000 }) }))
  run(byCertificate('b'))
  await machine.checkpoint()
  const { changes } = identities
  const note = (day: number, ids: number[]) => run({ type: 'noteUses', day, identities: ids })
  expect([identities.usesSinceMs, note(20_000, [1])]).toEqual([undefined, { type: 'noted' }])
  const since = group.now
  expect(identities.usesSinceMs).toBe(since)
  note(20_002, [1])
  // A report from a node whose clock is behind, which includes an identity that was revoked meanwhile.
  note(20_001, [1, 2, 7])
  expect(identities.withTokenHash(HASH)).toMatchObject({ lastUsedDay: 20_002, expireTimeMs: 1_790_000_000_000 })
  expect(identities.named('b')).toMatchObject({ lastUsedDay: 20_001 })
  expect(identities.unusedOn(20_002, [1, 2, 7])).toEqual([2])
  // Nobody has to hear of it.
  expect(identities.changes).toBe(changes)
  await machine.checkpoint()
  const restarted = machineOn(stateStore)
  expect(restarted.stateHash()).toBe(machine.stateHash())
  expect([...restarted.state.identities.entries()]).toEqual([...identities.entries()])
  expect(restarted.state.identities.usesSinceMs).toBe(since)
})

test('a checkpoint has what changed since the last one', async () => {
  run(creating('a', HASH))
  run(byCertificate('b'))
  await machine.checkpoint()
  run({ type: 'revokeIdentity', name: 'a' })
  run(creating('c', HASH))
  await machine.checkpoint()
  const restarted = machineOn(stateStore)
  expect(restarted.stateHash()).toBe(machine.stateHash())
  expect([...restarted.state.identities.entries()]).toEqual([...machine.state.identities.entries()])
  expect(restarted.state.identities.withTokenHash(HASH)).toMatchObject({ id: 3, name: 'c' })
  expect(restarted.state.identities.changes).toBe(4)
})

test('a snapshot replaces the identities', async () => {
  run(creating('a', HASH))
  run(creating('b', OTHER_HASH))
  run({ type: 'revokeIdentity', name: 'a' })
  run({ type: 'revokeAccount', name: ANN })
  const view = machine.snapshots!.view()
  let told = 0
  const other = machineOn(new MemoryStateStore(), () => {
    told = other.state.identities.changes
  })
  const { index } = view.applied
  const at = { index, term: 1, chain: 0, timestamp: 0, nextOffset: 0, configurationIndex: 1 }
  const info = { ...at, configuration: new Uint8Array(0), contentBytes: 1, contentChecksum: 0 }
  await other.snapshots!.restore(info, view.content())
  expect(told).toBe(4)
  expect(other.state.identities.revokedAccount(ANN)).toEqual({ name: ANN, revokeTimeMs: group.now })
  expect(other.state.identities.list()).toEqual(machine.state.identities.list())
  expect(other.stateHash()).toBe(machine.stateHash())
})

/** Written by the version before identities, at feature level 3: a node, a topic and a consumer group. */
const EARLIER: Readonly<Record<string, string>> = {
  '430000000000000000': '0802100218032002',
  '540000000000000001': '080112066f72646572731a080801100118002000220a10011a04080110012002280530e807',
  '4e0000000000000001': '08011208687474703a2f2f311a03313a31',
  '510000000000000001': '080112130801120762696c6c696e672a06080510011802',
}

test('a catalogue without identities stays the same, byte for byte', async () => {
  const puts = Object.entries(EARLIER).map(([key, value]) => ({
    key: Buffer.from(key, 'hex'),
    value: Buffer.from(value, 'hex'),
  }))
  await stateStore.commit(0, { applied: { index: 5, term: 1 }, full: true, puts, deletes: [] })
  const earlier = machineOn(stateStore)
  expect(earlier.state.topic('orders')).toBeDefined()
  expect(earlier.state.identities.list()).toEqual([])
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')
  expect(Object.fromEntries(earlier.stateEntries().map(({ key, value }) => [hex(key), hex(value)]))).toEqual(EARLIER)
})

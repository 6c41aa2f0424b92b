/** A backup of the catalogue keeps the identities and revoked accounts, also when it is restored onto other nodes. */
import { FEATURE_LEVEL, FrameKind } from '@millrace/record'
import { expect, test } from 'vitest'
import { type CatalogueCommand, encodeCommand } from '../catalogue/catalogue-command.ts'
import { CatalogueMachine } from '../catalogue/catalogue-machine.ts'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { catalogueOf, GroupReplay, readState } from '../offline/group-replay.ts'
import { LogContinuation } from '../offline/log-continuation.ts'
import { FakeGroup } from '../testing/fake-group.ts'
import { identityNamed } from '../testing/identity-fixture.ts'
import { openGroupBackup } from './group-backup.ts'

const HASH = 'ab'.repeat(32)
const ACCOUNT = 'https://login.example.com#ann'
const SIGNER = identityNamed('chat', {
  signerKey: 'ef'.repeat(32),
  grants: [{ permission: 'stream', topics: 'chats/a/*' }],
})

function newMachine(stateStore = new MemoryStateStore()): CatalogueMachine {
  const nothing = (): void => undefined
  const stored = stateStore.load(0)
  return new CatalogueMachine({ stateStore, stored, base: { index: 1 }, onApplied: nothing, onLeadership: nothing })
}

test('identities are in the state and in the frames of a backup, and work after a restore', async () => {
  const group = await FakeGroup.create(0, () => newMachine())
  const machine = group.machine as CatalogueMachine
  const commands: readonly CatalogueCommand[] = [
    { type: 'registerNode', node: 1, clientUrl: 'http://1', peerAddress: '1:1' },
    { type: 'createIdentity', identity: identityNamed('old'), tokenHash: 'cd'.repeat(32), onlyFirst: true },
    { type: 'createIdentity', identity: identityNamed('billing'), tokenHash: HASH, onlyFirst: false },
    { type: 'createIdentity', identity: SIGNER, tokenHash: '', onlyFirst: false },
    { type: 'revokeIdentity', name: 'old' },
    { type: 'revokeAccount', name: ACCOUNT },
  ]
  machine.apply(
    commands.map(one => group.append({ kind: FrameKind.command, payload: encodeCommand(one, FEATURE_LEVEL) })),
  )
  const backup = await openGroupBackup(group, machine)

  const { stored } = await readState(backup.state())
  const billing = { ...identityNamed('billing'), id: 2, createTimeMs: expect.any(Number) }
  expect(catalogueOf(stored)).toMatchObject({
    identities: [{ info: billing, tokenHash: HASH }, { info: SIGNER }],
    nextIdentity: 4,
    revocations: [{ account: { name: ACCOUNT } }],
  })
  const replay = new GroupReplay(0, backup.base)
  for await (const frames of backup.frames(1)) replay.apply(frames)
  expect(replay.stateHash()).toBe(backup.stateHash)

  const stateStore = new MemoryStateStore()
  await stateStore.commit(0, { applied: stored.applied, full: true, puts: stored.entries, deletes: [] })
  const restored = newMachine(stateStore)
  const { point } = backup
  const entries = new LogContinuation(0, point, point.term + 1, point.timestamp)
  entries.command({ type: 'placeReplicas', groups: [] }).command({ type: 'forgetNodes', nodes: [1] })
  restored.apply(entries.frames)
  expect(restored.state.nodes()).toEqual([])
  expect(restored.state.identities.withTokenHash(HASH)).toEqual(billing)
  expect(restored.state.identities.list()).toMatchObject([billing, SIGNER])
  expect(restored.state.identities.revokedAccounts()).toMatchObject([{ name: ACCOUNT }])
})

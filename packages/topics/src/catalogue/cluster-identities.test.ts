import type { GroupHandle } from '@millrace/raft-node'
import { expect, test } from 'vitest'
import { ClusterLevel } from '../base/cluster-level.ts'
import { identityNamed, tokenHashOf } from '../testing/identity-fixture.ts'
import type { CatalogueMachine } from './catalogue-machine.ts'
import { CatalogueProposals } from './catalogue-proposals.ts'
import { CatalogueState } from './catalogue-state.ts'
import { clusterIdentities } from './cluster-identities.ts'

/** On the leader of a catalogue at this feature level, which stores nothing. */
function identitiesAt(featureLevel: number) {
  const state = new CatalogueState(undefined, () => undefined)
  state.apply({ type: 'raiseFeatureLevel', level: featureLevel }, { index: 1, timestamp: 0 })
  const known = { identity: identityNamed('known'), tokenHash: '00', onlyFirst: false }
  state.apply({ type: 'createIdentity', ...known }, { index: 2, timestamp: 0 })
  const propose = () => {
    throw new Error('stored')
  }
  const handle = { leading: true, propose } as unknown as GroupHandle
  const level = new ClusterLevel(
    () => featureLevel,
    () => [{ node: 1, known: featureLevel, holds: false }],
  )
  return clusterIdentities({ state } as CatalogueMachine, new CatalogueProposals(handle, level), () => 0)
}

test.each([
  ['an end', { expireTimeMs: 1 }],
  ['a permission for one consumer group', { grants: [{ permission: 'consume', topics: 'orders/billing' }] }],
] as const)(
  'an identity with %s is refused, not stored without it, while the cluster cannot store it',
  async (_, changes) => {
    const request = { identity: identityNamed('a', changes), tokenHash: tokenHashOf(1), onlyFirst: false }
    const refused = { code: 'UNSUPPORTED', message: expect.stringContaining('need feature level 5') }
    await expect(identitiesAt(4).create(request)).rejects.toMatchObject(refused)
    await expect(identitiesAt(4).create({ ...request, identity: identityNamed('a') })).rejects.toThrow('stored')
    await expect(identitiesAt(4).noteUses(1, [1])).rejects.toMatchObject(refused)
  },
)

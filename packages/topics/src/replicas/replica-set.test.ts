import { ManualTimers } from '@millrace/raft-node/testing'
import { expect, test } from 'vitest'
import { ReplicaSet } from './replica-set.ts'

test('a deleted topic loses all its files, also if its log is too damaged to open', async () => {
  const removed: string[] = []
  const remove = (what: string) => async (group: number) => void removed.push(`${what} ${group}`)
  const stores = {
    node: { group: () => undefined },
    logStore: { groups: () => [], refused: () => [{ group: 7 }, { group: 8 }], drop: remove('log') },
    snapshots: { drop: remove('snapshots'), purge: remove('trashed snapshots') },
    stateStore: { drop: remove('state') },
  }
  const factory = { dropFiles: remove('features') }
  const wanted = { movedFounders: () => [], plans: new Map(), isDeleted: (group: number) => group === 7 }
  new ReplicaSet(stores as never, new ManualTimers(), {} as never, factory as never).reconcile(wanted as never)
  await expect.poll(() => removed).toEqual(['features 7', 'snapshots 7', 'trashed snapshots 7', 'state 7', 'log 7'])
})

test('a replica that was planned by an outdated catalogue is opened under its current id', async () => {
  const opened: number[] = []
  const stores = {
    logStore: { groups: () => [{ group: 7, recovered: { replicaId: 4 } }], refused: () => [] },
    snapshots: { open: (group: number) => new Promise(() => opened.push(group)) },
    remedyFor: () => undefined,
    log: () => undefined,
  }
  const wanted = (replica: number) => ({
    movedFounders: () => [],
    leaving: () => undefined,
    plans: new Map([[7, { group: 7, replica }]]),
    isDeleted: () => false,
  })
  const replicas = new ReplicaSet(stores as never, new ManualTimers(), {} as never, {} as never)
  // The catalogue catches up before the first attempt has ended.
  replicas.reconcile(wanted(2) as never)
  replicas.reconcile(wanted(4) as never)
  await expect.poll(() => opened).toEqual([7])
  expect([...replicas.failed()]).toEqual([])
})

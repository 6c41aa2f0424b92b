import { MemoryLogStore, MemorySnapshotStore } from '@millrace/log-store/memory'
import { testBase } from '@millrace/log-store/testing'
import { expect, test } from 'vitest'
import { MemoryStateStore } from '../../../checkpoints/memory-state-store.ts'
import { foldFrames, framesOf } from '../../../testing/folds.ts'
import { PartitionMachine } from '../../partition-machine.ts'
import { KeptView } from './kept-view.ts'

test('a replica that has lost its checkpoint does not take its kept records for removed', async () => {
  const { store, manifest } = await foldFrames(framesOf([['a=1', 'b=1']]))
  await store.install(5, manifest)
  const base = { ...testBase(), index: 9, nextOffset: manifest.end }
  const log = await new MemoryLogStore().create(5, { replicaId: 1, base })
  const machine = new PartitionMachine({
    group: 5,
    base,
    stateStore: new MemoryStateStore(),
    snapshotStore: new MemorySnapshotStore(),
  })
  expect(machine.isStateMissing).toBe(true)
  expect(new KeptView(store, { topic: 'state', partition: 0, machine, log }).removedBelow).toBe(0)
})

test('the files of an unfinished fold are served only with the log that has their successors', async () => {
  const { store, manifest } = await foldFrames(framesOf([['a=1', 'b=1']]))
  await store.install(5, { ...manifest, successorsBelow: 7 })
  const machine = { fold: manifest, logStartOffset: 0, nextOffset: 6 }
  const view = new KeptView(store, { machine, log: { group: 5, base: { nextOffset: 2 } } } as never)
  await expect(view.read(0, 1)).rejects.toMatchObject({ code: 'REPLICA_BEHIND' })
  machine.nextOffset = 7
  expect(await view.read(0, 1)).toHaveLength(1)
  expect([view.endOffset, view.successorsBelow]).toEqual([2, 7])
})

test('a slow replica does not serve its log once the state has forgotten an erasure in it', async () => {
  const { store, manifest } = await foldFrames(framesOf([['a=1', 'b=1']]))
  await store.install(5, manifest)
  const machine = { fold: { ...manifest, end: 5, erasuresBelow: 5 }, logStartOffset: 0, nextOffset: 6 }
  const view = new KeptView(store, { machine, log: { group: 5, base: { nextOffset: 2 } } } as never)
  expect(view.endOffset).toBe(5)
  await expect(view.read(3, 1)).rejects.toMatchObject({ code: 'REPLICA_BEHIND' })
})

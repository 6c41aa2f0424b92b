import { setImmediate as turn } from 'node:timers/promises'
import { RateLimit } from '@millrace/raft-node'
import { ManualTimers } from '@millrace/raft-node/testing'
import { Semaphore } from '@millrace/record'
import { expect, test } from 'vitest'
import { foldFrames, framesOf } from '../../../testing/folds.ts'
import { encodeManifest } from '../files/manifest.ts'
import { MemoryKeptStore } from '../files/memory-kept-store.ts'
import { Compactor, type CompactorOptions } from './compactor.ts'
import { KeptView } from './kept-view.ts'

test('a replica that has lost its files copies them at the rate of its node', async () => {
  const source = await foldFrames(framesOf([...'abc'].map(key => [`${key}=${'x'.repeat(900_000)}`])))
  const [clock, store] = [new ManualTimers(), new MemoryKeptStore()]
  const log = { group: 5, base: { nextOffset: 3 } }
  const machine = { fold: source.manifest, logStartOffset: 0, checkpoint: async () => {} }
  const kept = new KeptView(store, { machine, log } as never)
  const startMs = clock.monotonicMs()
  const chunkTimes: number[] = []
  const options: Partial<CompactorOptions> = {
    clock,
    store,
    nodes: () => [2],
    peers: {
      readKept: async (_, { group, file, position, length }) => {
        if (file === '') return encodeManifest(source.manifest)
        chunkTimes.push(clock.monotonicMs() - startMs)
        return await source.store.read(group, file, position, length)
      },
    },
    fetches: new Semaphore(1),
    fetchRate: new RateLimit(clock, 1_048_576),
    hasSpace: () => true,
    trimLog: () => {},
    counters: { folds: 0, bytesWritten: 0 },
    log: () => {},
  }
  const replica = { group: 5, usable: true, kept, machine, handle: { log } }
  new Compactor(replica as never, options as CompactorOptions).poll()
  for (let step = 0; step < 6; step++) {
    await turn()
    clock.advance(500)
  }
  expect(chunkTimes).toEqual([0, 1_000, 2_000])
  expect(kept.manifest).toEqual(source.manifest)
})

test.for([
  { name: 'with gaps', batch: ['a=1', 'b=1', 'c=1', 'b=2', 'c=2'], counts: [3, 2, 2, 2, 1] },
  { name: 'without gaps', batch: ['a=1', 'b=1', 'c=1'], counts: [3, 2, 1] },
])('the count follows trims into a file $name', async ({ batch, counts }) => {
  const { store, manifest } = await foldFrames(framesOf([batch]))
  await store.install(5, manifest)
  const log = { group: 5, base: { nextOffset: manifest.end } }
  const machine = { fold: manifest, logStartOffset: 0, checkpoint: async () => {} }
  const kept = new KeptView(store, { machine, log } as never)
  const replica = { group: 5, usable: true, kept, machine, handle: { log } }
  const compactor = new Compactor(replica as never, { clock: new ManualTimers(), store, trimLog: () => {} } as never)
  for (const [offset, count] of counts.entries()) {
    machine.logStartOffset = offset
    compactor.poll()
    await turn()
    expect(kept.records).toBe(count)
  }
})

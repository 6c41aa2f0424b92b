import { setImmediate as turn } from 'node:timers/promises'
import { RateLimit } from '@millrace/raft-node'
import { ManualTimers } from '@millrace/raft-node/testing'
import { MillraceError, Semaphore } from '@millrace/record'
import { expect, test } from 'vitest'
import { foldFrames, framesOf } from '../../../testing/folds.ts'
import { encodeManifest, fileName } from '../files/manifest.ts'
import { MemoryKeptStore } from '../files/memory-kept-store.ts'
import { Compactor, type CompactorOptions } from './compactor.ts'
import { FileSource } from './file-source.ts'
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

/** A replica whose only kept file is intact, has a damaged frame, or is missing. */
async function replicaWith(damage?: 'frame' | 'missing') {
  const { store, manifest, frames } = await foldFrames(framesOf([[`a=${'x'.repeat(1_048_570)}`, 'b=1']]))
  await store.install(5, manifest)
  const name = fileName(manifest.files[0]!)
  if (damage === 'frame') store.filesOf(5).get(name)![500]! ^= 1
  if (damage === 'missing') store.filesOf(5).delete(name)
  const machine = { fold: manifest, logStartOffset: 0, nextOffset: 2 }
  const kept = new KeptView(store, { machine, log: { group: 5, base: { nextOffset: 2 } } } as never)
  return { group: 5, kept, machine, frames, source: new FileSource(kept, store, 5, new ManualTimers()) }
}

test.for(['frame', 'missing'] as const)('a read of a damaged file is answered from a peer: %s', async damage => {
  const [replica, intact] = [await replicaWith(damage), await replicaWith()]
  const sources = [undefined, (await replicaWith('frame')).source, intact.source]
  let nodes = [0, 1, 2]
  const readKept: CompactorOptions['peers']['readKept'] = async (node, request) =>
    (await sources[node]?.answer(request)) ?? Promise.reject(new MillraceError('UNREACHABLE', 'it is down'))
  new Compactor(replica as never, { nodes: () => nodes, peers: { readKept } } as never)
  const { kept } = replica
  const [frame] = await kept.read(0, 1)
  expect(Buffer.compare(frame!.bytes, intact.frames[0]!.bytes)).toBe(0)
  expect(kept.damagedFiles).toHaveLength(1)
  expect(await kept.newest(Buffer.from('b'), 0, 2)).toBe(1)
  expect(await kept.offsetAtTime(0)).toBe(0)

  nodes = [0, 1]
  await expect(kept.read(0, 1)).rejects.toMatchObject({ code: 'RANGE_DAMAGED', details: { firstOffset: 0 } })
})

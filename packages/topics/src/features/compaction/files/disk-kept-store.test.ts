import { describe, expect, test } from 'vitest'
import {
  CRASHES,
  copyAndInstall,
  emptyDisk,
  exploreFoldCrashes,
  FOLD_KINDS,
  openStore,
  verifiedManifest,
} from '../../../testing/fold-crashes.ts'
import { foldFrames, framesOf, GROUP } from '../../../testing/folds.ts'
import { NO_FILES } from './manifest.ts'

const first = await foldFrames(framesOf([['a=1', 'b=1']]))
const second = await foldFrames(framesOf([['a=1', 'b=1'], ['a=2']]))

test.each(CRASHES)('%s at any operation leaves the old files or the new ones', async crash => {
  const states = [NO_FILES, first.manifest, second.manifest, NO_FILES]
  for (let run = 0, finished = 0; finished < 3; run++) {
    const disk = await emptyDisk(run)
    const store = await openStore(disk)
    disk.faults.crashAt = disk.operations + 1 + Math.floor(run / 8)
    finished = 0
    void (async () => {
      for (const step of [
        () => copyAndInstall(store, first),
        () => copyAndInstall(store, second),
        () => store.drop(GROUP),
      ]) {
        await step()
        finished++
      }
    })()
    while (!disk.stopped && finished < 3) await new Promise(resolve => setImmediate(resolve))
    const next = disk[crash]()
    const found = await verifiedManifest(next)
    expect(states.slice(finished, finished + 2)).toContainEqual(found)
    // The replica trims its log by what it has found.
    expect(await verifiedManifest(next.losePower())).toEqual(found)
  }
})

describe.for(FOLD_KINDS)('a %s that frees old files', kind => {
  test.for(CRASHES)('survives %s at any operation', { tags: ['slow'] }, async crash => {
    expect(await exploreFoldCrashes(kind, crash, 0)).toBeGreaterThan(100)
  })
})

test('one copy of the manifest repairs the other, and the loss of both deletes nothing', async () => {
  const disk = await emptyDisk(1)
  await copyAndInstall(await openStore(disk), first)
  const files = disk.files().toSorted()
  const damage = (name: string) => disk.replace(`/data/kept/${GROUP}/${name}`, Buffer.from('damaged'))
  for (const name of ['manifest', 'manifest-copy']) {
    damage(name)
    expect(await verifiedManifest(disk)).toEqual(first.manifest)
  }
  damage('manifest')
  damage('manifest-copy')
  expect(await verifiedManifest(disk)).toBe(NO_FILES)
  expect(disk.files().toSorted()).toEqual(files)
})

test('a fold that fails between the two copies is rolled back before its files are deleted', async () => {
  const disk = await emptyDisk(1)
  const store = await openStore(disk)
  await copyAndInstall(store, first)
  disk.faults.failing = (_, path) => (path.includes('manifest-copy') ? 'ENOSPC' : undefined)
  await expect(copyAndInstall(store, second)).rejects.toThrow('ENOSPC')
  disk.faults.failing = () => undefined
  await store.install(GROUP, store.manifest(GROUP))
  expect(await verifiedManifest(disk.losePower())).toEqual(first.manifest)
})

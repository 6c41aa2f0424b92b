import { FaultDisk, seededRandom } from '@millrace/log-store/testing'
import { expect, onTestFinished, test } from 'vitest'
import { foldAgain, foldFrames, framesOf } from '../../../testing/folds.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { DiskKeptStore } from './disk-kept-store.ts'
import { chunksOf } from './kept-store.ts'
import { fileName, type Manifest, NO_FILES, verify } from './manifest.ts'

const GROUP = 5
const first = await foldFrames(framesOf([['a=1', 'b=1']]))
const second = await foldFrames(framesOf([['a=1', 'b=1'], ['a=2']]))
const open = (disk: FaultDisk) => DiskKeptStore.open(disk, '/data', () => undefined)

async function emptyDisk(seed: number) {
  const disk = new FaultDisk(seededRandom(seed))
  await disk.makeFolder('/data')
  await disk.syncFolder('')
  return disk
}

async function install(store: DiskKeptStore, from: typeof first) {
  for (const file of from.manifest.files)
    await store.write(
      GROUP,
      fileName(file),
      chunksOf(file, (at, length) => from.store.read(GROUP, fileName(file), at, length)),
    )
  await store.install(GROUP, from.manifest)
}

async function verifiedManifest(disk: FaultDisk): Promise<Manifest> {
  const store = await open(disk)
  for (const file of store.manifest(GROUP).files)
    await verify(
      file,
      chunksOf(file, (at, length) => store.read(GROUP, fileName(file), at, length)),
    )
  return store.manifest(GROUP)
}

test.each(['losePower', 'kill'] as const)('%s at any operation leaves the old files or the new ones', async crash => {
  const states = [NO_FILES, first.manifest, second.manifest, NO_FILES]
  for (let run = 0, finished = 0; finished < 3; run++) {
    const disk = await emptyDisk(run)
    const store = await open(disk)
    disk.faults.crashAt = disk.operations + 1 + Math.floor(run / 8)
    finished = 0
    void (async () => {
      for (const step of [() => install(store, first), () => install(store, second), () => store.drop(GROUP)]) {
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

test.for(['losePower', 'kill'] as const)(
  'a fold that frees old files survives %s at any operation',
  { tags: ['slow'] },
  async crash => {
    const limits = { ...COMPACTION_LIMITS }
    onTestFinished(() => void Object.assign(COMPACTION_LIMITS, limits))
    Object.assign(COMPACTION_LIMITS, { frameBytes: 300, fileBytes: 500, runBytesMin: 1 })
    const log = framesOf([...'abcdefghijkl', ...'adgj'].map(key => [`${key}=${'x'.repeat(100)}`]))
    const [before, after] = [await foldFrames(log.slice(0, 12)), await foldFrames(log)]
    const fold = async (store: DiskKeptStore) => {
      const { manifest } = await foldAgain({ store, manifest: store.manifest(GROUP) }, log)
      await store.install(GROUP, manifest)
    }
    const survivors = new Set<string>()
    for (let operations = 1, isDone = false; !isDone; operations++) {
      const disk = await emptyDisk(operations)
      const store = await open(disk)
      await install(store, before)
      disk.faults.crashAt = disk.operations + operations
      void fold(store).then(() => {
        isDone = true
      })
      while (!disk.stopped && !isDone) await new Promise(resolve => setImmediate(resolve))
      const next = disk[crash]()
      survivors.add(JSON.stringify(await verifiedManifest(next)))
      await fold(await open(next))
      expect(await verifiedManifest(next.losePower())).toEqual(after.manifest)
    }
    // The old manifest, the new one, and one for each old file but the last.
    expect(survivors.size).toBe(before.manifest.files.length + 1)
  },
)

test('one copy of the manifest repairs the other, and the loss of both deletes nothing', async () => {
  const disk = await emptyDisk(1)
  await install(await open(disk), first)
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
  const store = await open(disk)
  await install(store, first)
  disk.faults.failing = (_, path) => (path.includes('manifest-copy') ? 'ENOSPC' : undefined)
  await expect(install(store, second)).rejects.toThrow('ENOSPC')
  disk.faults.failing = () => undefined
  await store.install(GROUP, store.manifest(GROUP))
  expect(await verifiedManifest(disk.losePower())).toEqual(first.manifest)
})

/** Crashes a fold at each operation of the simulated disk. Each restart must find intact files, and finish with the same result. */

import { deepStrictEqual, ok, strictEqual } from 'node:assert'
import { setImmediate as turn } from 'node:timers/promises'
import { FaultDisk, seededRandom } from '@millrace/log-store/testing'
import { COMPACTION_LIMITS } from '../features/compaction/compaction-limits.ts'
import { DiskKeptStore, KEPT_FOLDER, MANIFEST_NAMES } from '../features/compaction/files/disk-kept-store.ts'
import { type KeptStore, storedChunks } from '../features/compaction/files/kept-store.ts'
import { fileName, type Manifest, verify } from '../features/compaction/files/manifest.ts'
import { type Folded, foldAgain, foldFrames, framesOf, GROUP } from './folds.ts'

export const FOLD_KINDS = ['compaction', 'purge'] as const
export const CRASHES = ['losePower', 'kill'] as const

const DATA_FOLDER = '/data'
const OLD_KEYS = [...'abcdefghijkl']
const CHANGED_KEYS = [...'adgj']

/** @returns the number of crash states. @throws Error for the first violation */
export async function exploreFoldCrashes(
  kind: (typeof FOLD_KINDS)[number],
  crash: (typeof CRASHES)[number],
  seed: number,
): Promise<number> {
  using _ = withSmallFiles()
  const change = (key: string): string[] => [`${key}=${'x'.repeat(100)}`]
  const changes = CHANGED_KEYS.map(key => (kind === 'purge' ? { erase: key } : change(key)))
  const log = framesOf([...OLD_KEYS.map(change), ...changes])
  const rule = kind === 'purge' ? { latestBelow: 0 } : {}
  const firstFold = (): Promise<Folded> => foldFrames(log.slice(0, OLD_KEYS.length), rule)
  const fold = async (store: KeptStore): Promise<void> => {
    const { manifest } = await foldAgain({ store, manifest: store.manifest(GROUP) }, log, rule)
    await store.install(GROUP, manifest)
  }
  const before = await firstFold()
  const intermediates: Manifest[] = []
  const install = async (manifest: Manifest): Promise<void> => void intermediates.push(manifest)
  const { manifest: after } = await foldAgain(await firstFold(), log, rule, { install })
  ok(intermediates.length >= before.manifest.files.length - 1, 'the fold must free its old files one by one')
  const records = after.files.reduce((sum, file) => sum + file.records, 0)
  strictEqual(records, OLD_KEYS.length, 'the fold must leave one record of each key')
  const found = new Set<string>()
  let operations = 0
  for (let isDone = false; !isDone; ) {
    const disk = await emptyDisk(1_000 * seed + ++operations)
    const store = await openStore(disk)
    await copyAndInstall(store, before)
    disk.faults.crashAt = disk.operations + operations
    void fold(store).then(() => {
      isDone = true
    })
    while (!disk.stopped && !isDone) await turn()
    const restarted = disk[crash]()
    found.add(namesIn(await verifiedManifest(restarted)))
    await fold(await openStore(restarted))
    await assertOnly(after, restarted.losePower())
  }
  deepStrictEqual(found, new Set([before.manifest, ...intermediates, after].map(namesIn)))
  return operations
}

export async function emptyDisk(seed: number): Promise<FaultDisk> {
  const disk = new FaultDisk(seededRandom(seed))
  await disk.makeFolder(DATA_FOLDER)
  await disk.syncFolder('')
  return disk
}

export function openStore(disk: FaultDisk): Promise<DiskKeptStore> {
  return DiskKeptStore.open(disk, DATA_FOLDER, () => undefined)
}

export async function copyAndInstall(store: KeptStore, from: Folded): Promise<void> {
  for (const file of from.manifest.files)
    await store.write(GROUP, fileName(file), storedChunks(from.store, GROUP, file))
  await store.install(GROUP, from.manifest)
}

/** The manifest that a start finds. @throws KeptDamage if one of its files is damaged */
export async function verifiedManifest(disk: FaultDisk): Promise<Manifest> {
  const store = await openStore(disk)
  for (const file of store.manifest(GROUP).files) await verify(file, storedChunks(store, GROUP, file))
  return store.manifest(GROUP)
}

function namesIn({ files }: Manifest): string {
  return files.map(fileName).join()
}

/** A leftover file could hold erased records. */
async function assertOnly(manifest: Manifest, disk: FaultDisk): Promise<void> {
  deepStrictEqual(await verifiedManifest(disk), manifest)
  const names = await disk.list(`${DATA_FOLDER}/${KEPT_FOLDER}/${GROUP}`)
  deepStrictEqual(new Set(names), new Set([...MANIFEST_NAMES, ...manifest.files.map(fileName)]))
}

function withSmallFiles(): Disposable {
  const limits = { ...COMPACTION_LIMITS }
  Object.assign(COMPACTION_LIMITS, { frameBytes: 300, fileBytes: 500, runBytesMin: 1 })
  return { [Symbol.dispose]: () => void Object.assign(COMPACTION_LIMITS, limits) }
}

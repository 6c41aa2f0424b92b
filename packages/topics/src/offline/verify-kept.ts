/** Verifies the manifests and the kept files of a data folder. Changes nothing. */

import { nodeDisk } from '@millrace/log-store'
import { DiskKeptStore, KEPT_FOLDER, MANIFEST_NAMES } from '../features/compaction/files/disk-kept-store.ts'
import { chunksOf } from '../features/compaction/files/kept-store.ts'
import { fileName, KeptDamage, type Manifest, verify } from '../features/compaction/files/manifest.ts'
import type { StateDamage, StateReport } from './verify-state.ts'

const ADVICE = 'the running node repairs it if an intact copy exists; otherwise restore a backup'

export async function verifyKept(dataFolder: string): Promise<Omit<StateReport, 'counts'>> {
  const store = new DiskKeptStore(nodeDisk, dataFolder)
  const damage: StateDamage[] = []
  const notChecked: { file: string; what: string }[] = []
  for (const group of await store.groups()) {
    const note = (name: string, error: unknown): void => {
      if (!(error instanceof KeptDamage)) throw error
      damage.push({ file: `${KEPT_FOLDER}/${group}/${name}`, position: 0, what: error.message, advice: ADVICE })
    }
    let manifest: Manifest | undefined
    for (const name of MANIFEST_NAMES) {
      const copy = await store.readManifest(group, name)
      if (copy instanceof KeptDamage) note(name, copy)
      else manifest ??= copy
    }
    if (manifest === undefined) notChecked.push({ file: `${KEPT_FOLDER}/${group}`, what: 'it has no valid manifest' })
    for (const file of manifest?.files ?? []) {
      const chunks = chunksOf(file, (at, length) => store.read(group, fileName(file), at, length))
      await verify(file, chunks).catch((error: unknown) => note(fileName(file), error))
    }
  }
  return { damage, notes: [], notChecked }
}

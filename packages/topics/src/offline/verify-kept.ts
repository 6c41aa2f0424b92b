/** Verifies the manifests and the kept files of a data folder. Changes nothing. */

import { nodeDisk } from '@millrace/log-store'
import type { StateEntry } from '../checkpoints/state-store.ts'
import { DiskKeptStore, KEPT_FOLDER, MANIFEST_NAMES } from '../features/compaction/files/disk-kept-store.ts'
import { chunksOf } from '../features/compaction/files/kept-store.ts'
import { fileName, KeptDamage, type Manifest, verify } from '../features/compaction/files/manifest.ts'
import { isFoldEntry, needsKeptFiles } from '../features/compaction/fold-state.ts'
import { isPositionEntry } from '../partition/partition-checkpoint.ts'
import type { StateDamage, StateReport } from './verify-state.ts'

const ADVICE = 'the running node repairs it if an intact copy exists; otherwise restore a backup'

/** Learns from the checkpoints which partitions have records in front of their logs. */
export class ExpectedKept {
  readonly #entries = new Map<number, readonly StateEntry[]>()

  note(group: number, { key, value }: StateEntry): void {
    if (group !== 0 && (isFoldEntry(key) || isPositionEntry(key)))
      this.#entries.set(group, [
        ...(this.#entries.get(group) ?? []),
        { key: Buffer.from(key), value: Buffer.from(value) },
      ])
  }

  /** The groups that need kept files. */
  among(logs: readonly { readonly group: number; readonly baseOffset: number }[]): readonly number[] {
    return logs.flatMap(({ group, baseOffset }) => {
      const entries = this.#entries.get(group) ?? []
      return entries.length === 2 && needsKeptFiles(entries, baseOffset) ? group : []
    })
  }
}

/** @param expected the groups that must have a manifest */
export async function verifyKept(
  dataFolder: string,
  expected: readonly number[] = [],
): Promise<Omit<StateReport, 'counts'>> {
  const store = new DiskKeptStore(nodeDisk, dataFolder)
  const damage: StateDamage[] = []
  const notChecked: { file: string; what: string }[] = []
  for (const group of new Set([...(await store.groups()), ...expected])) {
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
    if (manifest === undefined && expected.includes(group))
      note(MANIFEST_NAMES[0]!, new KeptDamage('the records in front of the log have no valid manifest'))
    else if (manifest === undefined)
      notChecked.push({ file: `${KEPT_FOLDER}/${group}`, what: 'it has no valid manifest' })
    for (const file of manifest?.files ?? []) {
      const chunks = chunksOf(file, (at, length) => store.read(group, fileName(file), at, length))
      await verify(file, chunks).catch((error: unknown) => note(fileName(file), error))
    }
  }
  return { damage, notes: [], notChecked }
}

/** Lists and verifies the manifests and the kept files of a data folder. Changes nothing. */

import { nodeDisk } from '@millrace/log-store'
import type { StateEntry } from '../checkpoints/state-store.ts'
import { DiskKeptStore, KEPT_FOLDER, MANIFEST_NAMES } from '../features/compaction/files/disk-kept-store.ts'
import { storedChunks } from '../features/compaction/files/kept-store.ts'
import { fileName, KeptDamage, type KeptFile, type Manifest, verify } from '../features/compaction/files/manifest.ts'
import { isFoldEntry, needsKeptFiles } from '../features/compaction/fold-state.ts'
import { isPositionEntry } from '../partition/partition-checkpoint.ts'
import type { StateDamage, StateReport } from './verify-state.ts'

const ADVICE = 'the running node repairs it if an intact copy exists; otherwise restore a backup'

/** A kept file, or damage that was found. `file` is relative to the data folder. */
export type KeptItem =
  | ({ readonly type: 'kept'; readonly file: string; readonly group: number } & Pick<
      KeptFile,
      'first' | 'end' | 'records' | 'bytes'
    >)
  | { readonly type: 'damage'; readonly file: string; readonly position: 0; readonly what: string }

/** Determines from the checkpoints which partitions must have kept files. */
export class ExpectedKept {
  readonly #entries = new Map<number, readonly StateEntry[]>()

  note(group: number, { key, value }: StateEntry): void {
    if (group !== 0 && (isFoldEntry(key) || isPositionEntry(key)))
      this.#entries.set(group, [
        ...(this.#entries.get(group) ?? []),
        { key: Buffer.from(key), value: Buffer.from(value) },
      ])
  }

  /** The Raft groups whose checkpoints show that they must have kept files. */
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
    const { items, hasManifest } = await checkGroup(store, group)
    if (!hasManifest && expected.includes(group))
      items.push(damageOf(group, MANIFEST_NAMES[0]!, 'the records in front of the log have no valid manifest'))
    else if (!hasManifest) notChecked.push({ file: `${KEPT_FOLDER}/${group}`, what: 'it has no valid manifest' })
    for (const { file, position, what } of items.filter(item => item.type === 'damage'))
      damage.push({ file, position, what, advice: ADVICE })
  }
  return { damage, notes: [], notChecked }
}

/** @param only the Raft group to dump; default: all */
export async function* dumpKept(dataFolder: string, only?: number): AsyncGenerator<KeptItem> {
  const store = new DiskKeptStore(nodeDisk, dataFolder)
  for (const group of only === undefined ? (await store.groups()).toSorted((a, b) => a - b) : [only])
    yield* (await checkGroup(store, group)).items
}

async function checkGroup(store: DiskKeptStore, group: number): Promise<{ items: KeptItem[]; hasManifest: boolean }> {
  const items: KeptItem[] = []
  let manifest: Manifest | undefined
  for (const name of MANIFEST_NAMES) {
    const copy = await store.readManifest(group, name)
    if (copy instanceof KeptDamage) items.push(damageOf(group, name, copy.message))
    else manifest ??= copy
  }
  for (const file of manifest?.files ?? []) items.push(await checkFile(store, group, file))
  return { items, hasManifest: manifest !== undefined }
}

async function checkFile(store: DiskKeptStore, group: number, file: KeptFile): Promise<KeptItem> {
  const name = fileName(file)
  const { first, end, records, bytes } = file
  try {
    await verify(file, storedChunks(store, group, file))
    return { type: 'kept', file: `${KEPT_FOLDER}/${group}/${name}`, group, first, end, records, bytes }
  } catch (error) {
    if (!(error instanceof KeptDamage)) throw error
    return damageOf(group, name, error.message)
  }
}

function damageOf(group: number, name: string, what: string): KeptItem {
  return { type: 'damage', file: `${KEPT_FOLDER}/${group}/${name}`, position: 0, what }
}

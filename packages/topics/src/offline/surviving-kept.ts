/** Examines the kept files of a partition for a recovery, after which no other replica can repair them. */

import type { GroupLog } from '@millrace/log-store'
import type { Frame } from '@millrace/record'
import type { StateEntry } from '../checkpoints/state-store.ts'
import { type KeptStore, storedChunks } from '../features/compaction/files/kept-store.ts'
import { KeptDamage, type KeptFile } from '../features/compaction/files/manifest.ts'
import { verifiedFrames } from '../features/compaction/files/stored-frames.ts'
import { needsKeptFiles } from '../features/compaction/fold-state.ts'

/** The records that compaction or an erasure has moved out of the log. */
export interface SurvivingKept {
  /** The log has the records from this offset on. */
  readonly endOffset: number
  /** Number of records in intact kept files. */
  readonly records: number
  /** The ranges of offsets, each from the first to the last, whose files are damaged or missing. */
  readonly damaged: readonly (readonly [number, number])[]
}

/**
 * Checks which of a partition's kept files are intact.
 * @param checkpoint the partition's checkpointed state; empty if it has none
 * @param replay returns the state at the end of the log, which may show that retention has removed records that seem to
 * be missing
 * @returns undefined if the log has all records
 */
export async function survivingKept(
  store: KeptStore,
  { group, base }: GroupLog,
  checkpoint: readonly StateEntry[],
  replay: () => Promise<readonly StateEntry[]>,
): Promise<SurvivingKept | undefined> {
  const { end, files } = store.manifest(group)
  const lacksFiles =
    end < base.nextOffset &&
    needsKeptFiles(checkpoint, base.nextOffset) &&
    needsKeptFiles(await replay(), base.nextOffset)
  if (!lacksFiles && (end === 0 || end < base.nextOffset)) return undefined
  const damaged: [number, number][] = []
  const addDamage = (first: number, last: number): void => {
    const previous = damaged.at(-1)
    if (previous?.[1] === first - 1) previous[1] = last
    else damaged.push([first, last])
  }
  let records = 0
  for (const file of files) {
    if ((await intactFrames(store, group, file)) === undefined) addDamage(file.first, file.end - 1)
    else records += file.records
  }
  if (lacksFiles) addDamage(end, base.nextOffset - 1)
  return { endOffset: Math.max(end, base.nextOffset), records, damaged }
}

/** The frames of each intact kept file. */
export async function* keptFrames(store: KeptStore, group: number): AsyncGenerator<readonly Frame[]> {
  for (const file of store.manifest(group).files) yield (await intactFrames(store, group, file)) ?? []
}

async function intactFrames(store: KeptStore, group: number, file: KeptFile): Promise<readonly Frame[] | undefined> {
  try {
    return await verifiedFrames(file, storedChunks(store, group, file))
  } catch (error) {
    if (error instanceof KeptDamage) return undefined
    throw error
  }
}

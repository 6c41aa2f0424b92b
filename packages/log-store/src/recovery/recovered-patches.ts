/** Finds a Raft group's patch files at startup: which are still live, and up to which entry. */
import { LogError } from '../contract/log-error.ts'
import type { BaseRecord } from '../contract/log-store.ts'
import type { StoreContext } from '../log/store-context.ts'
import { limitAbove } from '../segments/live-segments.ts'
import type { Patch } from '../segments/log-ranges.ts'
import { openPatch, parsePatchFileName } from '../segments/patch-file.ts'

export interface RecoveredPatches {
  /** Live patch files, in index order. */
  readonly patches: readonly Patch[]
  /** Patch files that are superseded or below the log's base. */
  readonly dead: readonly string[]
}

/** Sorts patch files into live and obsolete ones. Damaged ones are reported and left on disk, unused. */
export async function recoverPatches(
  { disk, onProblem }: Pick<StoreContext, 'disk' | 'onProblem'>,
  folder: string,
  group: number,
  base: BaseRecord,
  names: readonly string[],
): Promise<RecoveredPatches> {
  const live: Patch[] = []
  const dead: string[] = []
  for (const fileName of names) {
    const name = parsePatchFileName(fileName)
    if (name === null) continue
    const path = `${folder}/${fileName}`
    const patch = name.last <= base.index ? null : await openPatch(disk, path, group, name)
    if (typeof patch === 'string') {
      const what = `${path} is damaged (${patch}): the entries that it repaired are a hole again. Nothing was changed`
      onProblem(new LogError('DAMAGED', what))
    } else if (patch === null || !limitPatch(patch, base, names)) {
      dead.push(path)
    } else {
      live.push(patch)
    }
  }
  return { patches: live.sort((a, b) => a.source.header.base.index - b.source.header.base.index), dead }
}

/**
 * Limits a patch to the entries that no later generation has replaced.
 * @returns whether any live entry remains
 */
export function limitPatch(
  { source }: Patch,
  base: Pick<BaseRecord, 'index' | 'voidBelow'>,
  names: readonly string[],
): boolean {
  const { generation } = source.header
  source.limit = Math.min(source.limit, limitAbove(names, generation))
  return generation >= base.voidBelow && source.limit > Math.max(base.index, source.header.base.index)
}

/** Verifies the patches of a Raft group, and finds the damage that they repair. */
import type { BaseRecord } from '../contract/log-store.ts'
import { limitPatch } from '../recovery/recovered-patches.ts'
import type { Patch } from '../segments/log-ranges.ts'
import { openPatch, parsePatchFileName } from '../segments/patch-file.ts'
import type { GroupFiles } from './group-files.ts'
import type { VerifyContext } from './verify-context.ts'

/** @returns the live patch files, in index order */
export async function verifyPatches(
  { disk, findings }: VerifyContext,
  files: GroupFiles,
  group: number,
  base: Pick<BaseRecord, 'index' | 'voidBelow'>,
): Promise<readonly Patch[]> {
  const live: Patch[] = []
  for (const fileName of files.patches) {
    const path = `${files.folder}/${fileName}`
    const name = parsePatchFileName(fileName)!
    findings.counts.patches++
    const patch = await openPatch(disk, path, group, name)
    if (typeof patch === 'string') {
      if (name.last <= base.index) findings.note(path, `below the log's base; it is damaged (${patch})`)
      else findings.damaged(path, 0, `patch: ${patch}; what it repaired is damage again`)
    } else if (limitPatch(patch, base, files.segmentNames)) {
      live.push(patch)
    } else {
      findings.note(path, 'this patch is no longer used; the next start moves it to the trash')
    }
  }
  return live.sort((a, b) => a.source.header.base.index - b.source.header.base.index)
}

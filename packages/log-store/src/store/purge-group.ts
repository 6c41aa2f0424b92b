import { LogError } from '../contract/log-error.ts'
import { parseSegmentFileName } from '../files/segment-header.ts'
import type { RetainedFiles } from '../journal/retained-files.ts'
import { groupFolder, type StoreContext } from '../log/store-context.ts'
import { parsePatchFileName } from '../segments/patch-file.ts'

/**
 * Durably deletes a Raft group's trimmed entries from the trash and the journal.
 * @see LogStore.purge
 */
export async function purgeGroup(
  { disk, trash, journal }: StoreContext,
  retained: RetainedFiles,
  storeFolder: string,
  group: number,
  index: number,
): Promise<void> {
  const folder = groupFolder(storeFolder, group)
  const left = (await disk.list(folder)).find(name => firstIndexIn(name) < index)
  await disk.syncFolder(folder)
  await trash.purge(group)
  await journal.drain()
  if (left !== undefined) throw new LogError('IO', `${folder}/${left} still has trimmed entries; erase the key again`)
  await retained.purge(group)
}

function firstIndexIn(name: string): number {
  return parsePatchFileName(name)?.first ?? (parseSegmentFileName(name)?.base ?? Number.POSITIVE_INFINITY) + 1
}

import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { openDataFolder } from '../../data-folder/data-folder.ts'
import { JournaledStore } from '../../testing/journaled-store.ts'
import { SMALL_FOLDER } from './small-folder.ts'

/**
 * Creates the folder of a crashed node. Groups 0 to 2 have entry 2 in their segments. The journal has three records: entry 3 of
 * group 0, and entries 3 and 4 of group 1.
 *
 * @returns the journal's file, relative to the folder
 */
export async function makeJournaledFolder(path: string): Promise<string> {
  await (await openDataFolder(path, { create: SMALL_FOLDER.identity })).close()
  const at = await JournaledStore.open()
  for (const group of [0, 1, 1]) await at.append(group)
  await at.advance(1_000)
  for (const file of at.disk.files()) {
    await mkdir(dirname(join(path, file)), { recursive: true })
    await writeFile(join(path, file), at.disk.contentOf(file))
  }
  return at.files[0]!
}

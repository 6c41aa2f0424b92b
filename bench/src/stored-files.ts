import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'

/** The sizes of a node's segments, key indexes and kept files, by relative path. Leaves out files that are deleted meanwhile. */
export async function storedFiles(dataDir: string): Promise<ReadonlyMap<string, number>> {
  const names = (await readdir(dataDir, { recursive: true })).filter(name => /^(kept|keys|log.groups)/.test(name))
  const files = await Promise.allSettled(names.map(name => stat(join(dataDir, name))))
  return new Map(
    files.flatMap((file, at) =>
      file.status === 'fulfilled' && file.value.isFile() ? [[names[at]!, file.value.size]] : [],
    ),
  )
}

export async function storedBytes(dataDir: string): Promise<number> {
  return [...(await storedFiles(dataDir)).values()].reduce((sum, bytes) => sum + bytes, 0)
}

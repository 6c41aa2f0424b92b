/** Searches every byte of the folders of running nodes. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Begins again if a file disappears meanwhile, since it may have been renamed. @param marks by their names */
export function filesWith(
  folders: readonly string[],
  marks: ReadonlyMap<string, Buffer>,
): { name: string; path: string }[] {
  return folders.flatMap(folder => {
    try {
      return readdirSync(folder, { recursive: true, withFileTypes: true })
        .filter(entry => entry.isFile())
        .flatMap(entry => {
          const path = join(entry.parentPath, entry.name)
          const content = readFileSync(path)
          return [...marks].flatMap(([name, mark]) => (content.includes(mark) ? { name, path } : []))
        })
    } catch (error) {
      const { code, path } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT' || path === folder) throw error
      return filesWith([folder], marks)
    }
  })
}

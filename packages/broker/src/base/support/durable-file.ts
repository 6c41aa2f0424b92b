/** Small files that describe a folder as a whole, such as its identity. */
import { open, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { errnoOf, nodeDisk } from '@millrace/log-store'

/** The text of a file, or undefined where there is none. */
export async function readIfExists(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}

export async function exists(path: string): Promise<boolean> {
  try {
    await stat(path)
    return true
  } catch (error) {
    if (isMissing(error)) return false
    throw error
  }
}

/** Whether an operation failed because there is no such file or folder. */
export function isMissing(error: unknown): boolean {
  return errnoOf(error) === 'ENOENT'
}

/** Replaces a file atomically. The new content is durable when the promise resolves. */
export async function writeDurably(folder: string, name: string, text: string): Promise<void> {
  const path = join(folder, name)
  const file = await open(`${path}.new`, 'w', 0o600)
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
  await nodeDisk.rename(`${path}.new`, path)
  await nodeDisk.syncFolder(folder)
}

/**
 * A data folder that a tool has opened: locked, so that no node can start in it, and read-only. Its files may be
 * damaged, but it must be a data folder.
 */
import { asError, LogError } from '../contract/log-error.ts'
import { LOG_FOLDER } from '../data-folder/folder-layout.ts'
import { lockForReading } from '../data-folder/folder-lock.ts'
import { IDENTITY_FILE_NAME } from '../data-folder/identity-file.ts'
import { type Disk, errnoOf, listIfExists } from '../disk/disk.ts'
import { nodeDisk } from '../disk/node-disk.ts'
import { readOnlyDisk } from './read-only-disk.ts'

export interface OfflineFolder {
  /** Path of the data folder, without a trailing slash. */
  readonly path: string
  readonly logDir: string
  /** A read-only disk. */
  readonly disk: Disk
  /**
   * Unlocks the folder.
   *
   * @throws LogError `FOLDER_IN_USE` if a node in another container has opened the folder in the meantime: the results
   *   may be inconsistent
   */
  close(): Promise<void>
}

/**
 * Locks a data folder for reading and changes nothing in it. The owner file is not updated either, so a node that
 * starts meanwhile is refused with an error that does not name this process.
 *
 * @throws LogError `FOLDER_IN_USE` naming the process that uses the folder, `IDENTITY` if it is not a data folder, `IO`
 */
export async function openOffline(path: string, onRead?: (bytes: number) => void): Promise<OfflineFolder> {
  const root = path.replace(/(?<=.)\/+$/, '')
  const disk = readOnlyDisk(nodeDisk, onRead)
  try {
    const names = await disk.list(root)
    if (!names.includes(IDENTITY_FILE_NAME) && !names.includes(LOG_FOLDER)) {
      throw new LogError(
        'IDENTITY',
        `${root} is not the data folder of a node: it holds neither "${IDENTITY_FILE_NAME}" nor "${LOG_FOLDER}"`,
      )
    }
    const lock = await lockForReading(disk, root)
    return { path: root, logDir: `${root}/${LOG_FOLDER}`, disk, close: () => lock.release() }
  } catch (error) {
    if (error instanceof LogError) throw error
    const message = asError(error).message
    const code = errnoOf(error) === 'ENOENT' || errnoOf(error) === 'ENOTDIR' ? 'IDENTITY' : 'IO'
    throw new LogError(code, `cannot read ${root}: ${message}`, error)
  }
}

/** Sorted names in a folder; empty if it does not exist. */
export async function listSorted(disk: Disk, path: string): Promise<readonly string[]> {
  return ((await listIfExists(disk, path)) ?? []).toSorted()
}

/**
 * The file system operations that the log needs. All files of this package are accessed through a `Disk`, so that a
 * simulated one can run the same code and lose, tear or corrupt everything that docs/internals/log-format.md does not
 * rely on.
 *
 * Errors are those of Node: an `Error` with a `code` such as `ENOSPC`, `EIO` or `ENOENT`. `errnoOf` reads it.
 */
import { constants } from 'node:os'
import { performance, setTimeout } from '@millrace/record/real-timers'

/** The smallest unit that a disk writes. Stored structures start at multiples of it. */
export const SECTOR_BYTES = 512

/**
 * How a file is opened.
 *
 * - `create` fails if the file exists.
 * - `writeThrough` is like `write`, but when `writev` resolves, its bytes are durable, and so is the size needed to
 *   read them.
 * - `readPast` is like `read`, but bypasses the page cache where the system allows it. Such reads show what is really
 *   on the disk, and evict no pages that others need.
 */
export type DiskOpenMode = 'read' | 'readPast' | 'write' | 'create' | 'writeThrough'

export interface DiskFile {
  /** Fills `into` from `position`; returns fewer bytes only at the end of the file. The caller owns `into`. */
  read(into: Uint8Array, position: number): Promise<number>
  /**
   * Writes all of `buffers` at `position`, or fails. A failed write may have written any part of them; in a file opened
   * with `writeThrough`, any part may be durable. Keeps no reference to the buffers.
   */
  writev(buffers: readonly Uint8Array[], position: number): Promise<void>
  /** Makes the file's content and size durable (fdatasync). */
  datasync(): Promise<void>
  size(): Promise<number>
  /** The file's hard link count. */
  names(): Promise<number>
  close(): Promise<void>
}

export interface Disk {
  open(path: string, mode: DiskOpenMode): Promise<DiskFile>
  /** Names in a folder, in no particular order. */
  list(path: string): Promise<readonly string[]>
  /** Creates a folder with mode 0700, and missing parents. Does nothing if it exists. */
  makeFolder(path: string): Promise<void>
  rename(from: string, to: string): Promise<void>
  removeFile(path: string): Promise<void>
  /** Removes an empty folder. */
  removeFolder(path: string): Promise<void>
  /** Makes a folder's directory entries durable. */
  syncFolder(path: string): Promise<void>
  /** Free disk space available to this process. */
  freeBytes(path: string): Promise<number>
  /** Size of the file system. Absent if the disk has no fixed size. */
  sizeBytes?(path: string): Promise<number>
}

/** Wraps `file`, overriding the methods given in `changes`. */
export function changedFile(file: DiskFile, changes: Partial<DiskFile>): DiskFile {
  return {
    read: (into, position) => file.read(into, position),
    writev: (buffers, position) => file.writev(buffers, position),
    datasync: () => file.datasync(),
    size: () => file.size(),
    names: () => file.names(),
    close: () => file.close(),
    ...changes,
  }
}

/** The error code of a failed system call (`ENOENT`, …), or undefined. */
export function errnoOf(error: unknown): string | undefined {
  if (!(error instanceof Error) || !('code' in error)) return undefined
  // Node has no name for EDQUOT, so match its number instead of `code`.
  if ('errno' in error && error.errno === -constants.errno.EDQUOT) return 'EDQUOT'
  return typeof error.code === 'string' ? error.code : undefined
}

/** Whether a call failed because the disk or the quota of this process is full. */
export function lacksSpace(error: unknown): boolean {
  const code = errnoOf(error)
  return code === 'ENOSPC' || code === 'EDQUOT'
}

/** Describes an out-of-space error: a full disk or an exhausted quota. */
export function spaceLack(error: unknown): string {
  return errnoOf(error) === 'EDQUOT' ? 'the disk quota is used up' : 'the disk is full'
}

/** Whether a call failed because the process or the system has too many open files, which is a transient condition. */
export function isOutOfFiles(error: unknown): boolean {
  const code = errnoOf(error)
  return code === 'EMFILE' || code === 'ENFILE'
}

/** Retries a call that fails for lack of file descriptors, for up to `waitMs`. */
export async function retryOutOfFiles<T>(call: () => T | Promise<T>, waitMs = 5_000): Promise<T> {
  const startedMs = performance.now()
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (!isOutOfFiles(error) || performance.now() - startedMs >= waitMs) throw error
    }
    await new Promise<void>(resolve => setTimeout(resolve, 50))
  }
}

/** Opens a file, or returns null if it does not exist. */
export async function openIfExists(disk: Disk, path: string, mode: 'read' | 'write'): Promise<DiskFile | null> {
  try {
    return await disk.open(path, mode)
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return null
    throw error
  }
}

/** Names in a folder, or null if it does not exist. */
export async function listIfExists(disk: Disk, path: string): Promise<readonly string[] | null> {
  try {
    return await disk.list(path)
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return null
    throw error
  }
}

/** The content of a small file, or null if it does not exist. */
export async function readWhole(disk: Disk, path: string): Promise<Uint8Array | null> {
  const file = await openIfExists(disk, path, 'read')
  if (file === null) return null
  try {
    const bytes = new Uint8Array(await file.size())
    return bytes.subarray(0, await file.read(bytes, 0))
  } finally {
    await file.close()
  }
}

/**
 * Replaces a small file so that a crash leaves either the old or the new content: writes a temporary file, syncs it,
 * renames it, and syncs the folder. Durable when the promise resolves.
 */
export async function replaceWhole(disk: Disk, folder: string, name: string, bytes: Uint8Array): Promise<void> {
  const temporaryPath = `${folder}/${name}.new`
  await removeIfExists(disk, temporaryPath)
  const file = await disk.open(temporaryPath, 'create')
  try {
    await file.writev([bytes], 0)
    await file.datasync()
  } finally {
    await file.close()
  }
  await disk.rename(temporaryPath, `${folder}/${name}`)
  await disk.syncFolder(folder)
}

/** Removes a file. Does nothing if it does not exist. */
export async function removeIfExists(disk: Disk, path: string): Promise<void> {
  try {
    await disk.removeFile(path)
  } catch (error) {
    if (errnoOf(error) !== 'ENOENT') throw error
  }
}

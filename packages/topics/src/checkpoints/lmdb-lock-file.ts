/**
 * Keeps LMDB's lock file off the data disk. LMDB writes to that file through a memory map in every transaction. On a
 * copy-on-write file system such a write needs space, and without space the kernel ends the process with SIGBUS.
 *
 * The library always puts the lock file beside the data file. So the environment is opened in a private folder in shared memory,
 * which has a link to the data file. No other process needs the locks, because the data folder has a lock of its own.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

export const DATA_FILE = 'data.mdb'
export const LOCK_FILE = 'lock.mdb'
/** Holds the new data file during a purge, and while a damaged one is replaced. */
export const COPY_FOLDER = 'copy'
/** The empty file `dropped-<group>` says that freed LMDB pages may hold entries of that Raft group. */
export const DROP_MARKER: RegExp = /^dropped-(\d+)$/
export const dropMarkerOf = (group: number): string => `dropped-${group}`

const SHARED_MEMORY = '/dev/shm'
/** A lock file size above what LMDB needs for its default of 126 readers. */
const LOCK_FILE_BYTES = 16_384

/**
 * Opens LMDB through a temporary folder in shared memory, which holds its lock file. Without usable shared memory,
 * opens `folder` directly.
 * @param open opens the LMDB environment at the given path
 * @returns what `open` returns
 */
export function openWithLockInMemory<T>(folder: string, open: (path: string) => T): T {
  const path = folderInMemory(folder)
  if (path === undefined) return open(folder)
  try {
    return open(path)
  } finally {
    // The temporary folder can be deleted now: LMDB holds its data and lock files open, and never reopens them by path.
    rmSync(path, { recursive: true })
  }
}

function folderInMemory(folder: string): string | undefined {
  if (process.platform !== 'linux') return undefined
  let path: string | undefined
  try {
    path = mkdtempSync(join(SHARED_MEMORY, 'millrace-lmdb-'))
    // Allocate the lock file's memory now, so that a lack of shared memory is an error here instead of a signal later.
    writeFileSync(join(path, LOCK_FILE), new Uint8Array(LOCK_FILE_BYTES))
    symlinkSync(resolve(folder, DATA_FILE), join(path, DATA_FILE))
    return path
  } catch {
    if (path !== undefined) rmSync(path, { recursive: true })
    return undefined
  }
}

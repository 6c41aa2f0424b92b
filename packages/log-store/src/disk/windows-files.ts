/**
 * Where files behave differently on Windows:
 *
 * - A folder cannot be synced: `fsync` fails with EPERM. When names become durable is left to the file system.
 * - A rename fails while the file that it replaces is open, or a file in the folder that it moves.
 * - There are no Unix sockets for locks, but a file can be opened so that nobody else can.
 */
import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { performance, sleep } from '@millrace/record/real-timers'
import { errnoOf } from './disk.ts'

export function isWindows(): boolean {
  return process.platform === 'win32'
}

/** Error codes that Windows returns for a file in use. */
const IN_USE: ReadonlySet<string | undefined> = new Set(['EPERM', 'EACCES', 'EBUSY'])
/** How long to retry a rename: enough for a read in flight, or a virus scan of a new file, to finish. */
const IN_USE_WAIT_MS = 10_000
const RETRY_MS = 20

/** On Windows, retries a rename that fails because a file is open. */
export function retryWhileOpen(rename: () => Promise<void>): Promise<void> {
  return isWindows() ? retry(rename) : rename()
}

async function retry(rename: () => Promise<void>): Promise<void> {
  const deadlineMs = performance.now() + IN_USE_WAIT_MS
  for (;;) {
    try {
      return await rename()
    } catch (error) {
      if (!IN_USE.has(errnoOf(error)) || performance.now() >= deadlineMs) throw error
    }
    await sleep(RETRY_MS)
  }
}

/** libuv's flag for opening a file without sharing it. Node passes it on, and has no name for it. */
const UV_FS_O_EXLOCK = 0x1000_0000

/**
 * Opens a file so that nobody else can, until it is closed or the process ends.
 *
 * @returns `taken` if somebody has it open; `unavailable` if it is missing, or if the system lets others open it too
 */
export async function openExclusively(
  path: string,
  { create }: { readonly create: boolean },
): Promise<FileHandle | 'taken' | 'unavailable'> {
  const first = await tryOpen(path, create ? constants.O_RDWR | constants.O_CREAT : constants.O_RDONLY)
  if (typeof first === 'string') return first
  let isExclusive = false
  try {
    const second = await tryOpen(path, constants.O_RDONLY)
    if (typeof second !== 'string') await second.close()
    isExclusive = second === 'taken'
  } finally {
    if (!isExclusive) await first.close()
  }
  return isExclusive ? first : 'unavailable'
}

async function tryOpen(path: string, flags: number): Promise<FileHandle | 'taken' | 'unavailable'> {
  try {
    return await open(path, flags | UV_FS_O_EXLOCK, 0o600)
  } catch (error) {
    if (errnoOf(error) === 'EBUSY') return 'taken'
    if (errnoOf(error) === 'ENOENT') return 'unavailable'
    throw error
  }
}

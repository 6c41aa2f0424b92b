/**
 * Ensures that only one process uses a folder. The authoritative lock is a socket in the folder (`folder-claim.ts`),
 * which works across containers.
 *
 * The lock of older versions is acquired as well, for mutual exclusion with them. It consists of a listening abstract
 * Unix socket, named after the folder's device and inode and visible within one network namespace, and the file
 * `owner`, which works within one process namespace. That file also names the process that holds the socket.
 *
 * Windows has neither kind of socket. There the process keeps the file `lock` open exclusively.
 */
import { readFileSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import type { Server } from 'node:net'
import { LogError } from '../contract/log-error.ts'
import { type Disk, errnoOf, isOutOfFiles, openIfExists, readWhole } from '../disk/disk.ts'
import { isWindows, openExclusively } from '../disk/windows-files.ts'
import { type Claimant, claimFolder, closeServer, type FolderClaim, findClaimant, listen } from './folder-claim.ts'

export const OWNER_FILE_NAME = 'owner'
/** An empty lock file, used only on Windows. */
export const LOCK_FILE_NAME = 'lock'
/** The owner file has a fixed size, so that it is overwritten in place and a node can start on a full disk. */
const OWNER_FILE_BYTES = 256

interface Owner {
  readonly pid: number
  /** Id of the machine's current boot; empty if the system does not report one. */
  readonly bootId: string
  /** Start time of the process in clock ticks since boot. Distinguishes it from a later process with the same id. */
  readonly startTicks: string
  /**
   * Device and inode of the folder, so that a copy of the folder has no owner. Absent if an older version has written
   * the file.
   */
  readonly folder?: string
}

export interface FolderLock {
  release(): Promise<void>
}

/**
 * Locks a folder.
 *
 * @param onProblem called if the lock works only within this container, because no socket can be created in the folder
 * @throws LogError `FOLDER_IN_USE` with the process that uses it, `FOLDER_NOT_WRITABLE`
 */
export async function lockFolder(disk: Disk, folder: string, onProblem: (problem: Error) => void): Promise<FolderLock> {
  const id = await folderId(folder)
  const local = await lockWithinContainer(disk, folder, id, { create: true })
  let claim: FolderClaim | null = null
  try {
    if (!isWindows()) claim = await claimOrWarn(folder, onProblem)
    await writeOwner(disk, folder, { ...ownerOf(process.pid), folder: id })
  } catch (error) {
    await claim?.release()
    await local.release()
    throw error
  }
  return {
    async release() {
      try {
        await writeOwner(disk, folder, { pid: 0, bootId: '', startTicks: '' })
      } finally {
        await claim?.release()
        await local.release()
      }
    },
  }
}

/**
 * Prevents nodes in this container from opening a folder, without changing anything in it. A node in another container
 * does not notice this lock.
 *
 * @throws LogError `FOLDER_IN_USE` with the process that uses it. `release` throws the same error if a node has opened
 *   the folder in the meantime
 */
export async function lockForReading(disk: Disk, folder: string): Promise<FolderLock> {
  const local = await lockWithinContainer(disk, folder, await folderId(folder), { create: false })
  const assertUnclaimed = async (): Promise<void> => {
    const claimant = isWindows() ? null : await findClaimant(folder)
    if (claimant !== null) throw claimedError(folder, claimant)
  }
  try {
    await assertUnclaimed()
  } catch (error) {
    await local.release()
    throw error
  }
  return {
    async release() {
      await local.release()
      await assertUnclaimed()
    },
  }
}

/** Locks the data folder with a Unix socket, or warns and returns null if its file system does not support sockets. */
async function claimOrWarn(folder: string, onProblem: (problem: Error) => void): Promise<FolderClaim | null> {
  const claim = await claimFolder(folder).catch(async (error: Error) => {
    if (isOutOfFiles(error)) throw error
    const claimant = await findClaimant(folder)
    if (claimant !== null) return claimant
    const why = `no socket can be created in it (${error.message})`
    onProblem(new Error(`${folder} is locked within this container only: ${why}. Do not use it from another container`))
    return null
  })
  if (claim !== null && 'pid' in claim) throw claimedError(folder, claim)
  return claim
}

/**
 * Acquires the data folder lock of older versions, or the lock file on Windows.
 * @param options `create`: whether a file may be created
 */
async function lockWithinContainer(
  disk: Disk,
  folder: string,
  id: string,
  options: { readonly create: boolean },
): Promise<FolderLock> {
  const previous = await readOwner(disk, folder)
  const file = isWindows() ? await openExclusively(`${folder}/${LOCK_FILE_NAME}`, options) : 'unavailable'
  // On Windows, ignore the owner file, because the id of a killed process is soon reused.
  if (typeof file !== 'string') return { release: () => file.close() }
  const hasAbstract = process.platform === 'linux'
  const server = hasAbstract ? await listenAbstract(`millrace-${id}`) : null
  const release = async (): Promise<void> => {
    if (server !== null) await closeServer(server)
  }
  const isTaken = file === 'taken' || (hasAbstract && server === null)
  const isOwned = previous !== null && (previous.folder ?? id) === id && isAlive(previous)
  if (!isTaken && !isOwned) return { release }
  await release()
  throw inUseError(folder, previous === null || previous.pid === 0 ? 'another process' : `process ${previous.pid}`)
}

async function folderId(folder: string): Promise<string> {
  const { dev, ino } = await stat(folder, { bigint: true })
  return `${dev}-${ino}`
}

/** Listens on an abstract Unix socket. Returns null if the name is in use. */
async function listenAbstract(name: string): Promise<Server | null> {
  try {
    return await listen(`\0${name}`)
  } catch (error) {
    if (errnoOf(error) === 'EADDRINUSE') return null
    throw error
  }
}

function claimedError(folder: string, { pid, host }: Claimant): LogError {
  return inUseError(folder, `process ${pid} on host ${host}, in another container`)
}

function inUseError(folder: string, who: string): LogError {
  return new LogError('FOLDER_IN_USE', `${folder} is in use by ${who}. Stop it, or choose another data folder`)
}

function isAlive(owner: Owner): boolean {
  if (owner.pid === 0 || owner.pid === process.pid) return false
  const now = ownerOf(owner.pid)
  if (process.platform === 'linux')
    return now.startTicks !== '' && now.bootId === owner.bootId && now.startTicks === owner.startTicks
  try {
    process.kill(owner.pid, 0)
    return true
  } catch (error) {
    return errnoOf(error) === 'EPERM'
  }
}

function ownerOf(pid: number): Owner {
  const bootId = readSystemFile('/proc/sys/kernel/random/boot_id').trim()
  // The start time is field 22 of /proc/PID/stat. Count from the last parenthesis, because the command name may contain
  // anything.
  const fields = readSystemFile(`/proc/${pid}/stat`).split(') ').at(-1)?.split(' ')
  return { pid, bootId, startTicks: fields?.[19] ?? '' }
}

/** Reads a /proc file. Returns '' if the system has no such file or the process has ended. */
function readSystemFile(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    if (errnoOf(error) === 'ENOENT' || errnoOf(error) === 'ESRCH') return ''
    throw error
  }
}

/**
 * Reads which process owns the data folder. Returns null if the owner file is missing or invalid; then only the lock
 * socket protects the folder.
 */
async function readOwner(disk: Disk, folder: string): Promise<Owner | null> {
  const bytes = await readWhole(disk, `${folder}/${OWNER_FILE_NAME}`)
  if (bytes === null) return null
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(bytes))
    return isOwner(value) ? value : null
  } catch (error) {
    if (error instanceof SyntaxError) return null
    throw error
  }
}

function isOwner(value: unknown): value is Owner {
  if (typeof value !== 'object' || value === null) return false
  return 'pid' in value && typeof value.pid === 'number' && 'bootId' in value && 'startTicks' in value
}

async function writeOwner(disk: Disk, folder: string, owner: Owner): Promise<void> {
  const path = `${folder}/${OWNER_FILE_NAME}`
  const bytes = new TextEncoder().encode(`${JSON.stringify(owner).padEnd(OWNER_FILE_BYTES - 1)}\n`)
  const file = (await openIfExists(disk, path, 'write')) ?? (await disk.open(path, 'create'))
  try {
    await file.writev([bytes], 0)
  } finally {
    await file.close()
  }
}

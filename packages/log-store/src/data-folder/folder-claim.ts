/**
 * A folder lock that works across containers. A process claims the folder by listening on a Unix socket in it. All
 * namespaces of a kernel reach such a socket by its inode, and it accepts connections until its process ends for any
 * reason.
 *
 * Invariant: a process owns the folder only after it has created its claim, then searched for others, and found no live
 * one. When two processes race, at least one sees the other. Claim names are never reused, so a dead claim stays dead
 * and any process may remove it.
 */
import { randomBytes } from 'node:crypto'
import { close, open } from 'node:fs'
import { mkdtemp, readdir, rename, rmdir, symlink, unlink } from 'node:fs/promises'
import { connect, createServer, type Server } from 'node:net'
import { hostname } from 'node:os'
import { resolve as absolute } from 'node:path'
import { promisify } from 'node:util'
import { performance, setTimeout, wallMs } from '@millrace/record/real-timers'
import { errnoOf, removeIfExists } from '../disk/disk.ts'
import { nodeDisk } from '../disk/node-disk.ts'

const NAME = /^lock-[0-9a-f]{11}-[0-9a-f]{6}-(\d+)-(.+?)(\.new)?$/
/** Name suffix of a lock socket that is not listening yet, which would otherwise look like that of a dead process. */
const UNFINISHED = '.new'
/** Limits the hostname in a lock socket's name, because a socket address has at most 104 bytes on macOS. */
const HOST_CHARS_MAX = 36
/**
 * How long to wait for processes that started locking the data folder later to back off. One whose lock socket is still
 * live by then owns the folder.
 */
const WITHDRAWAL_WAIT_MS = 1_000
const POLL_MS = 10
/** Retry limit for creating the lock socket, which another process may delete as abandoned before it is renamed. */
const CREATION_ATTEMPTS_MAX = 10

/** The process named in a lock socket's file name. */
export interface Claimant {
  /** The process id, as seen inside that process's container. */
  readonly pid: number
  readonly host: string
}

export interface FolderClaim {
  release(): Promise<void>
}

/** Whether a file in a data folder is a lock socket. */
export function isClaimName(name: string): boolean {
  return NAME.test(name)
}

/**
 * Locks a folder for this process.
 *
 * @returns the claim, or the process that owns the folder
 * @throws the system error if no socket can be created in the folder
 */
export async function claimFolder(folder: string): Promise<FolderClaim | Claimant> {
  const address = await shortAddress(folder)
  const own = await createClaim(address.path).catch(async (error: unknown) => {
    await address.forget()
    throw error
  })
  const release = async (): Promise<void> => {
    await removeIfExists(nodeDisk, `${address.path}/${own.name}`)
    await closeServer(own.server)
    await address.forget()
  }
  try {
    const deadlineMs = performance.now() + WITHDRAWAL_WAIT_MS
    for (;;) {
      const { active, abandoned } = await findClaims(address.path, own.name)
      const [first] = active
      if (first === undefined) {
        for (const name of abandoned) await removeIfExists(nodeDisk, `${address.path}/${name}`)
        return { release }
      }
      // Lock socket names start with a timestamp. When processes race, the earliest keeps its claim and waits for the
      // others to withdraw.
      if (first < own.name || performance.now() > deadlineMs) {
        await release()
        return claimantOf(first)
      }
      await new Promise<void>(resolve => setTimeout(resolve, POLL_MS))
    }
  } catch (error) {
    await release()
    throw error
  }
}

/** The process that holds a data folder's lock socket, or null. Changes nothing. */
export async function findClaimant(folder: string): Promise<Claimant | null> {
  if (!(await readdir(folder)).some(isClaimName)) return null
  const address = await shortAddress(folder)
  try {
    const [first] = (await findClaims(address.path, '')).active
    return first === undefined ? null : claimantOf(first)
  } finally {
    await address.forget()
  }
}

async function createClaim(path: string): Promise<{ readonly name: string; readonly server: Server }> {
  for (let left = CREATION_ATTEMPTS_MAX; ; left--) {
    const name = newName()
    const server = await listen(`${path}/${name}${UNFINISHED}`)
    try {
      await rename(`${path}/${name}${UNFINISHED}`, `${path}/${name}`)
      return { name, server }
    } catch (error) {
      await closeServer(server)
      if (errnoOf(error) !== 'ENOENT' || left === 0) throw error
    }
  }
}

function newName(): string {
  const time = wallMs().toString(16).padStart(11, '0')
  const host = hostname()
    .replaceAll(/[^\w.-]/g, '_')
    .slice(0, HOST_CHARS_MAX)
  return `lock-${time}-${randomBytes(3).toString('hex')}-${process.pid}-${host || 'unknown'}`
}

function claimantOf(name: string): Claimant {
  const [, pid, host] = NAME.exec(name) ?? []
  return { pid: Number(pid), host: host ?? '' }
}

/** Lists the folder's lock sockets except `own`, oldest first. */
async function findClaims(
  path: string,
  own: string,
): Promise<{ readonly active: string[]; readonly abandoned: string[] }> {
  const active: string[] = []
  const abandoned: string[] = []
  for (const name of (await readdir(path)).filter(isClaimName).sort()) {
    if (name === own) continue
    const isClaim = !name.endsWith(UNFINISHED) && (await answers(`${path}/${name}`))
    if (isClaim) active.push(name)
    else abandoned.push(name)
  }
  return { active, abandoned }
}

/**
 * Whether a process listens on the socket. True even if it is stopped or busy, because the kernel accepts the
 * connection.
 */
function answers(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect(path)
    socket.once('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.once('error', error => {
      const code = errnoOf(error)
      if (code === 'ECONNREFUSED' || code === 'ENOENT') resolve(false)
      // The process is alive, but its listen backlog is full.
      else if (code === 'EAGAIN') resolve(true)
      // The lock socket's owner exited during the connection attempt.
      else if (code === 'ECONNRESET') resolve(answers(path))
      else reject(error)
    })
  })
}

/** A server that accepts and closes connections. It does not keep its process running. */
export function listen(path: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer(socket => socket.destroy())
    server.once('error', reject)
    server.listen({ path, exclusive: true }, () => resolve(server.unref()))
  })
}

export function closeServer(server: Server): Promise<void> {
  return new Promise(resolve => server.close(() => resolve()))
}

interface ShortAddress {
  /**
   * A path to the data folder that is short enough for a socket address. On Linux it stays valid if the folder is
   * moved.
   */
  readonly path: string
  forget(): Promise<void>
}

/** Returns a short alias for the folder, because a socket address is limited to about a hundred bytes. */
async function shortAddress(folder: string): Promise<ShortAddress> {
  if (process.platform === 'linux') {
    const descriptor = await promisify(open)(folder, 'r')
    return { path: `/proc/self/fd/${descriptor}`, forget: () => promisify(close)(descriptor) }
  }
  return linkedAddress(folder)
}

/** Uses a symbolic link with a short name, for systems without `/proc/self/fd`. */
async function linkedAddress(folder: string): Promise<ShortAddress> {
  const parent = await mkdtemp('/tmp/millrace-')
  const path = `${parent}/d`
  await symlink(absolute(folder), path)
  const forget = async (): Promise<void> => {
    await unlink(path)
    await rmdir(parent)
  }
  return { path, forget }
}

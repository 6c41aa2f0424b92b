/**
 * The data folder of `millrace dev`, used by one process at a time. A marker file proves that `dev` created it; a
 * non-empty folder without the marker is never modified.
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { connect, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { isAbsolute, join, resolve } from 'node:path'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

const MARKER = 'millrace-dev.json'
const FORMAT = 1
const MARKER_BYTES = 256

/** Contents of the file that marks a folder as created by `millrace dev`. */
interface DevMarker {
  readonly format: number
  readonly nodes: number
  /** True once the cluster is founded. After that, only `--fresh` creates a new one. */
  readonly founded: boolean
  /** True from before the first node starts until the last node has stopped. */
  readonly running: boolean
}

export interface DevFolder {
  readonly path: string
  /** Content of the dev folder's marker file. Undefined if no cluster has been founded there yet. */
  readonly marker: DevMarker | undefined
  writeMarker(marker: Omit<DevMarker, 'format'>): void
  /** Unlocks the dev folder for other processes. */
  release(): Promise<void>
}

/**
 * Locks the dev folder for this process.
 *
 * @param fresh whether to empty the folder first
 * @throws CliError if another `dev` uses the folder, or if it is not empty and was not created by `dev`
 */
export async function openDevFolder(dir: string, { fresh }: { readonly fresh: boolean }): Promise<DevFolder> {
  const path = resolve(dir)
  makeFolder(path)
  const lock = await lockFolder(path, dir)
  try {
    const marker = readMarker(path)
    if (marker === undefined && readdirSync(path).some(name => !name.startsWith(MARKER)))
      throw new CliError(
        `${dir} is not empty and was not made by millrace dev; choose another folder with --dir`,
        EXIT.usage,
      )
    // An interrupted founding is restarted, since the cluster has stored nothing yet.
    const isNew = fresh || marker?.founded !== true
    if (isNew) {
      emptyFolder(path)
      // Write the marker file first, so that `millrace dev` recognises its folder even if founding the cluster fails.
      writeMarker(path, { nodes: 0, founded: false, running: false })
    }
    return {
      path,
      marker: isNew ? undefined : marker,
      writeMarker: content => writeMarker(path, content),
      release: () => new Promise(done => lock.close(() => done())),
    }
  } catch (error) {
    lock.close()
    throw error
  }
}

function makeFolder(path: string): void {
  try {
    mkdirSync(path, { recursive: true })
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw new CliError(`cannot make the folder ${path}: ${reason}`, EXIT.failed, { cause: error })
  }
}

/**
 * Empties the folder of `millrace dev`. The file that marks it as such is deleted last, so that an interrupted deletion
 * can be retried.
 */
function emptyFolder(path: string): void {
  for (const name of readdirSync(path)) if (name !== MARKER) rmSync(join(path, name), { recursive: true })
  rmSync(join(path, MARKER), { force: true })
}

/** Overwrites the dev folder's marker file in place if it exists, so that a cluster can start on a full disk. */
function writeMarker(path: string, content: Omit<DevMarker, 'format'>): void {
  const marker: DevMarker = { format: FORMAT, ...content }
  const text = `${JSON.stringify(marker, undefined, 2).padEnd(MARKER_BYTES - 1)}\n`
  const file = join(path, MARKER)
  if (statSync(file, { throwIfNoEntry: false })?.size === MARKER_BYTES) {
    writeFileSync(file, text, { flag: 'r+' })
    return
  }
  writeFileSync(`${file}.tmp`, text)
  renameSync(`${file}.tmp`, file)
}

function readMarker(path: string): DevMarker | undefined {
  const file = join(path, MARKER)
  if (statSync(file, { throwIfNoEntry: false }) === undefined) return undefined
  try {
    const marker = JSON.parse(readFileSync(file, 'utf8')) as DevMarker
    if (marker.format === FORMAT && Number.isInteger(marker.nodes)) return marker
  } catch (error) {
    throw new CliError(`${file} cannot be read; remove it or choose another folder with --dir`, EXIT.failed, {
      cause: error,
    })
  }
  throw new CliError(`${file} was written by another version of millrace; choose another folder with --dir`)
}

/**
 * Locks a folder until the process exits, by listening on a socket named after the folder's device and inode. Linux and
 * Windows release the name automatically. Elsewhere the socket is a file, which is stale if it refuses connections.
 */
async function lockFolder(path: string, shown: string): Promise<Server> {
  const { dev, ino } = statSync(path)
  const address = lockAddress(`millrace-dev-${dev}-${ino}`)
  try {
    return await listenOn(address)
  } catch (error) {
    if (!isInUse(error)) throw error
    if (process.platform !== 'win32' && isAbsolute(address) && !(await answers(address))) {
      rmSync(address, { force: true })
      return await listenOn(address)
    }
    throw new CliError(`another millrace dev uses ${shown}; stop it or choose another folder with --dir`, EXIT.inUse)
  }
}

function lockAddress(name: string): string {
  if (process.platform === 'linux') return `\0${name}`
  return process.platform === 'win32' ? `\\\\?\\pipe\\${name}` : join(tmpdir(), `${name}.sock`)
}

function listenOn(address: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer(socket => socket.destroy())
    server.once('error', reject)
    server.listen(address, () => resolve(server.unref()))
  })
}

function answers(address: string): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(address, () => resolve(socket.destroy() !== undefined))
    socket.once('error', () => resolve(false))
  })
}

function isInUse(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'EADDRINUSE'
}

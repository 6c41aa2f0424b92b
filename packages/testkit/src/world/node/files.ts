/**
 * The asynchronous calls of `node:fs`. Files are real, but each call takes effect at a simulated time, and nothing is flushed.
 * A killed process loses the calls in flight and keeps the page cache.
 */
import fs from 'node:fs'
import { crc32 } from 'node:zlib'
import type { BegunWrite } from '../power-cut.ts'
import { worldOf } from '../simulated-world.ts'
import type { WorldProcess } from '../world-process.ts'
import { systemError } from '../world-socket.ts'
import { replace } from './replace.ts'

type Call = (process: WorldProcess, ...args: never[]) => unknown

const { O_DIRECT, O_DSYNC } = fs.constants
/** The mean time of a call that flushes nothing. */
const CALL_US = 30
const BLOCK_BYTES = 4_096
const EXT4 = 0xef53

const openFiles = new Map<number, { readonly path: string; readonly isDsync: boolean; close(): void }>()

function open(process: WorldProcess, path: string, flags: string | number = 'r', mode?: number): number {
  const isNumber = typeof flags === 'number'
  if (isNumber && flags & O_DIRECT) throw systemError('open', 'EINVAL', path)
  const fd = fs.openSync(path, isNumber ? flags & ~O_DSYNC : flags, mode)
  if (!isNumber && flags.startsWith('w')) process.host.powerCut?.created(path)
  const close = (): void => {
    process.resources.delete(close)
    process.host.powerCut?.interrupt(fd)
    openFiles.delete(fd)
    fs.closeSync(fd)
  }
  openFiles.set(fd, { path: String(path), isDsync: isNumber && (flags & O_DSYNC) !== 0, close })
  process.resources.add(close)
  return fd
}

/** Without a position, the write must go to the end of the file. */
function writev({ scheduler, host }: WorldProcess, fd: number, buffers: Uint8Array[], position?: number): number {
  const { path, isDsync } = openFiles.get(fd)!
  // Files such as the lock's owner hold paths, inodes or the id of the real process.
  if (path.includes('/log/') && !path.endsWith('/owner'))
    scheduler.note(
      `wrote ${position} ${buffers.reduce((sum, bytes) => (bytes.length > 0 ? crc32(bytes, sum) : sum), 0)}`,
    )
  host.powerCut?.wrote({ fd, buffers, position: position ?? fs.fstatSync(fd).size }, isDsync)
  return fs.writevSync(fd, buffers, position)
}

function sync({ host }: WorldProcess, fd: number): void {
  host.powerCut?.synced(fd, openFiles.get(fd)!.path)
}

function remove({ host }: WorldProcess, path: string, isFolder: boolean): void {
  if (isFolder) fs.rmdirSync(path)
  else fs.unlinkSync(path)
  host.powerCut?.removed(path, isFolder ? 'removeFolder' : 'removeFile')
}

function rm(process: WorldProcess, path: string, options: fs.RmOptions = {}): void {
  const isFolder = fs.lstatSync(path, { throwIfNoEntry: options.force !== true })?.isDirectory()
  if (isFolder && options.recursive) for (const name of fs.readdirSync(path)) rm(process, `${path}/${name}`, options)
  if (isFolder !== undefined) remove(process, path, isFolder && options.recursive === true)
}

function usedBlocks(folder: string): number {
  const named = fs.readdirSync(folder, { recursive: true }).map(name => fs.statSync(`${folder}/${name}`))
  const opened = [...openFiles].flatMap(([fd, { path }]) => (path.startsWith(`${folder}/`) ? fs.fstatSync(fd) : []))
  const sizes = new Map([...named, ...opened].filter(file => file.isFile()).map(({ ino, size }) => [ino, size]))
  return [...sizes.values()].reduce((sum, size) => sum + Math.ceil(size / BLOCK_BYTES), 0)
}

function statfs({ host: { freeBytes, countedFolder } }: WorldProcess): object {
  const used = countedFolder === undefined ? 0 : usedBlocks(countedFolder)
  const free = Math.max(0, Math.floor(freeBytes / BLOCK_BYTES) - used)
  return { type: EXT4, bsize: BLOCK_BYTES, frsize: BLOCK_BYTES, blocks: 2 ** 25, bfree: free, bavail: free }
}

/** The order of names must not depend on the file system. */
function readdir(_: WorldProcess, path: string, options?: { withFileTypes?: true }): unknown[] {
  const entries: (string | fs.Dirent)[] = fs.readdirSync(path, options as undefined)
  const nameOf = (entry: string | fs.Dirent): string => (typeof entry === 'string' ? entry : entry.name)
  return entries.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
}

const CALLS: Record<string, Call> = {
  open,
  writev,
  rm,
  statfs,
  readdir,
  fsync: sync,
  fdatasync: sync,
  close: (_, fd: number) => openFiles.get(fd)!.close(),
  unlink: (process, path: string) => remove(process, path, false),
  rmdir: (process, path: string) => remove(process, path, true),
  rename({ host }, from: string, to: string) {
    fs.renameSync(from, to)
    host.powerCut?.renamed(from, to)
  },
  link({ host }, from: string, to: string) {
    fs.linkSync(from, to)
    host.powerCut?.created(to, fs.readFileSync(to))
  },
  mkdir({ host }, path: string, options?: fs.MakeDirectoryOptions) {
    const first = fs.mkdirSync(path, options)
    host.powerCut?.madeFolder(path)
    return first
  },
}
for (const name of ['access', 'fstat', 'lstat', 'read', 'readFile', 'stat']) {
  const real = Reflect.get(fs, `${name}Sync`)
  CALLS[name] = (_, ...args) => real(...args)
}

function start(process: WorldProcess, name: string, args: unknown[], done: (error: unknown, result?: unknown) => void) {
  const { host, random } = process
  const [fd, buffers, position] = args
  const write =
    name === 'writev' && typeof position === 'number' ? ({ fd, buffers, position } as BegunWrite) : undefined
  const flushes = name.endsWith('sync') || (write !== undefined && openFiles.get(write.fd)?.isDsync)
  if (write !== undefined) host.powerCut?.begun.add(write)
  process.after(random.exponential(flushes ? host.flushUs : CALL_US), name, () => {
    if (write !== undefined) host.powerCut?.begun.delete(write)
    let result: unknown
    try {
      result = CALLS[name]!(process, ...(args as never[]))
    } catch (error) {
      // The product may swallow the error of a call that has a form which is not simulated.
      if (!Object.hasOwn(error as Error, 'syscall'))
        worldOf(process).fail(`the simulation does not cover this ${name}: ${error}`)
      return done(error)
    }
    done(null, result)
  })
}

function promised<T>(process: WorldProcess, name: string, ...args: unknown[]): Promise<T> {
  return new Promise((resolve, reject) =>
    start(process, name, args, (error, result) => (error === null ? resolve(result as T) : reject(error))),
  )
}

for (const name of Object.keys(CALLS)) {
  replace(fs, name, (process, ...args: unknown[]) => {
    const done = args.pop() as (...results: unknown[]) => void
    start(process, name, args, (error, result) => done(error, result, args[1]))
  })
  if (name in fs.promises && name !== 'open')
    replace(fs.promises, name, (process, ...args: unknown[]) => promised(process, name, ...args))
}
replace(fs, 'statfsSync', statfs)

// The part of `FileHandle` that the product uses.
replace(fs.promises, 'open', async (process, ...args: unknown[]) => {
  const fd = await promised<number>(process, 'open', ...args)
  const call = <T>(name: string, ...rest: unknown[]): Promise<T> => promised<T>(process, name, fd, ...rest)
  let closed: Promise<void> | undefined
  const close = (): Promise<void> => {
    closed ??= call('close')
    return closed
  }
  return {
    read: async (...rest: unknown[]) => ({ bytesRead: await call('read', ...rest) }),
    write: async (bytes: Uint8Array, from = 0, length: number = bytes.length - from, position?: number) => ({
      bytesWritten: await call('writev', [bytes.subarray(from, from + length)], position),
    }),
    async writeFile(data: string | Uint8Array | AsyncIterable<Uint8Array>) {
      for await (const part of typeof data === 'string' || data instanceof Uint8Array ? [Buffer.from(data)] : data)
        await call('writev', [part])
    },
    stat: () => call('fstat'),
    sync: () => call('fsync'),
    datasync: () => call('fdatasync'),
    close,
    [Symbol.asyncDispose]: close,
  }
})

replace(fs.promises, 'writeFile', async (_, path: string, data: string, options?: { flag?: string; mode?: number }) => {
  await using file = await fs.promises.open(path, options?.flag ?? 'w', options?.mode)
  await file.writeFile(data)
})

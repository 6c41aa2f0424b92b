/**
 * The real `Disk`: callbacks of `node:fs` on plain descriptors, because a `FileHandle` costs more per call and closes
 * itself when it is garbage-collected. Files get mode 0600, folders 0700. Short writes are continued here and nowhere
 * else.
 */
import * as fs from 'node:fs'
import { performance } from '@millrace/record/real-timers'
import { openDirect, readDirect } from './direct-reads.ts'
import { DIRECT_BYTES_MIN, DirectWrites } from './direct-writes.ts'
import type { Disk, DiskFile, DiskOpenMode } from './disk.ts'
import { changedFile } from './disk.ts'
import { isWindows, retryWhileOpen } from './windows-files.ts'
import { WritePathChoice } from './write-path-choice.ts'

const { O_RDWR, O_DSYNC } = fs.constants
/**
 * On Linux, each write to a descriptor with O_DSYNC ends with an fdatasync of what was written. That takes one system
 * call and one task of the thread pool instead of two. Other systems lack the flag, or it promises less than fdatasync.
 */
const SYNCS_ON_WRITE = process.platform === 'linux'

const FLAGS: Readonly<Record<DiskOpenMode, string | number>> = {
  read: 'r',
  readPast: 'r',
  write: 'r+',
  create: 'wx+',
  writeThrough: SYNCS_ON_WRITE ? O_RDWR | O_DSYNC : 'r+',
}

/** The file system of this machine. */
export const nodeDisk: Disk = {
  async open(path, mode) {
    const fd = await call<number>(done => fs.open(path, FLAGS[mode], 0o600, done))
    if (mode === 'readPast') return new UncachedFile(fd, await openDirect(path))
    if (mode !== 'writeThrough') return new NodeFile(fd)
    return SYNCS_ON_WRITE ? new NodeFile(fd, new DirectWrites(fd)) : syncingWrites(new NodeFile(fd))
  },
  list: path => call<string[]>(done => fs.readdir(path, done)),
  async makeFolder(path) {
    await call<string | undefined>(done => fs.mkdir(path, { recursive: true, mode: 0o700 }, done))
  },
  rename: (from, to) => retryWhileOpen(() => call<void>(done => fs.rename(from, to, error => done(error, undefined)))),
  removeFile: path => call<void>(done => fs.unlink(path, error => done(error, undefined))),
  removeFolder: path => call<void>(done => fs.rmdir(path, error => done(error, undefined))),
  async syncFolder(path) {
    if (isWindows()) return
    const fd = await call<number>(done => fs.open(path, 'r', done))
    try {
      await call<void>(done => fs.fsync(fd, error => done(error, undefined)))
    } finally {
      await call<void>(done => fs.close(fd, error => done(error ?? null, undefined)))
    }
  },
  async freeBytes(path) {
    return availableBytes(await call<fs.StatsFs>(done => fs.statfs(path, done)))
  },
  async sizeBytes(path) {
    const { blocks, ...units } = await call<fs.StatsFs>(done => fs.statfs(path, done))
    return availableBytes({ ...units, bavail: blocks })
  },
}

/**
 * Bytes that a process without special rights may still write. Blocks are counted in units of `frsize`. `bsize`, the
 * preferred size of a transfer, is 256 times larger on some folders that a container shares with its host. Older
 * versions of Node have only `bsize`.
 */
export function availableBytes({ bavail, bsize, frsize }: BlockCounts): number {
  return bavail * (frsize || bsize)
}

type BlockCounts = Pick<fs.StatsFs, 'bavail' | 'bsize'> & Partial<Pick<fs.StatsFs, 'frsize'>>

/**
 * All files share one choice between direct and cached writes, because they are written from the same memory, nearly
 * always to the same disk.
 */
const writePath = new WritePathChoice()

class NodeFile implements DiskFile {
  readonly #fd: number
  /** The `O_DIRECT` path for large writes. */
  readonly #direct: DirectWrites | undefined

  constructor(fd: number, direct?: DirectWrites) {
    this.#fd = fd
    this.#direct = direct
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    let filled = 0
    while (filled < into.length) {
      const from = filled
      const count = await call<number>(done =>
        fs.read(this.#fd, into, from, into.length - from, position + from, (error, n) => done(error, n)),
      )
      if (count === 0) break
      filled += count
    }
    return filled
  }

  async writev(buffers: readonly Uint8Array[], position: number): Promise<void> {
    const bytes = buffers.reduce((sum, buffer) => sum + buffer.length, 0)
    if (this.#direct === undefined || bytes < DIRECT_BYTES_MIN) return await this.#writeThroughCache(buffers, position)
    const startedMs = performance.now()
    const direct = writePath.isDirectNext() ? await this.#direct.write(buffers, position) : 0
    await this.#writeThroughCache(direct === 0 ? buffers : dropBytes(buffers, direct), position + direct)
    writePath.record(direct > 0, bytes, performance.now() - startedMs)
  }

  async #writeThroughCache(buffers: readonly Uint8Array[], position: number): Promise<void> {
    let rest = buffers
    let at = position
    while (rest.length > 0) {
      const turn = rest
      const start = at
      const count = await call<number>(done => fs.writev(this.#fd, turn, start, (error, n) => done(error, n)))
      at += count
      rest = dropBytes(rest, count)
    }
  }

  datasync(): Promise<void> {
    return call<void>(done => fs.fdatasync(this.#fd, error => done(error, undefined)))
  }

  async size(): Promise<number> {
    return (await call<fs.Stats>(done => fs.fstat(this.#fd, done))).size
  }

  async names(): Promise<number> {
    return (await call<fs.Stats>(done => fs.fstat(this.#fd, done))).nlink
  }

  async close(): Promise<void> {
    await this.#direct?.close()
    await call<void>(done => fs.close(this.#fd, error => done(error ?? null, undefined)))
  }
}

/** A file whose reads bypass the page cache where possible. */
class UncachedFile extends NodeFile {
  readonly #direct: number | undefined

  constructor(fd: number, direct: number | undefined) {
    super(fd)
    this.#direct = direct
  }

  override async read(into: Uint8Array, position: number): Promise<number> {
    const count = this.#direct === undefined ? undefined : await readDirect(this.#direct, into, position)
    return count ?? (await super.read(into, position))
  }

  override async close(): Promise<void> {
    const direct = this.#direct
    if (direct !== undefined) await call<void>(done => fs.close(direct, error => done(error ?? null, undefined)))
    await super.close()
  }
}

/** Adds an fdatasync to every write, for systems without O_DSYNC. */
export function syncingWrites(file: DiskFile): DiskFile {
  return changedFile(file, {
    async writev(buffers, position) {
      await file.writev(buffers, position)
      await file.datasync()
    },
  })
}

/** The part of `buffers` after the first `count` bytes; empty if everything was written. */
function dropBytes(buffers: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let skip = count
  for (const [at, buffer] of buffers.entries()) {
    if (skip < buffer.length) return [buffer.subarray(skip), ...buffers.slice(at + 1)]
    skip -= buffer.length
  }
  return []
}

function call<T>(start: (done: (error: Error | null, value: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, value) => (error === null ? resolve(value) : reject(error)))
  })
}

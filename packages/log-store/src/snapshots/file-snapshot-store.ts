/**
 * `SnapshotStore` on files, one folder per Raft group. A snapshot is written under a temporary name, synced and
 * renamed, and then its folder is synced. It exists only after that.
 *
 * Invariant: a file is removed only by a purge, or if enough newer ones are verified, which means written by this
 * process or read to the end.
 */
import { crc32 } from '@millrace/record'
import { asError, LogError } from '../contract/log-error.ts'
import {
  compareSnapshots,
  type SnapshotHead,
  type SnapshotInfo,
  type SnapshotReader,
  type SnapshotSink,
  type SnapshotStore,
} from '../contract/snapshot-store.ts'
import { type Disk, type DiskFile, lacksSpace, openIfExists, removeIfExists } from '../disk/disk.ts'
import { nodeDisk } from '../disk/node-disk.ts'
import {
  contentStart,
  encodeSnapshotHeader,
  isContentWhole,
  isSnapshotFileName,
  readSnapshotHeader,
  snapshotFileName,
} from './snapshot-file.ts'

/** Options of `openSnapshotStore`. */
export interface SnapshotStoreOptions {
  /** Folder of the Raft group. Created if it is missing. Its parent must exist and be durable. */
  readonly dir: string
  /** The Raft group's id. */
  readonly group: number
  /** How many verified snapshots to keep, at least 1. Default 2. */
  readonly retain?: number
  /** Called with a damaged snapshot, or a file that could not be removed. Default: a process warning. */
  readonly onProblem?: (error: Error) => void
  /** File operations, which tests replace. Default: Node's file system. */
  readonly disk?: Disk
}

/**
 * Opens the snapshots of a Raft group. Removes unfinished files, and makes the names of the others durable before they
 * can be used.
 *
 * @throws LogError `IO`
 */
export async function openSnapshotStore(options: SnapshotStoreOptions): Promise<SnapshotStore> {
  const store = new FileSnapshotStore(options)
  try {
    await store.open()
  } catch (error) {
    throw asLogError(`opening the snapshots in ${options.dir}`, error)
  }
  return store
}

class FileSnapshotStore implements SnapshotStore {
  readonly group: number
  readonly dir: string
  readonly disk: Disk
  readonly #retain: number
  readonly #onProblem: (error: Error) => void
  /** Committed snapshots, newest first. */
  #snapshots: SnapshotInfo[] = []
  readonly #verified = new WeakSet<SnapshotInfo>()
  /** Names of the snapshot files that are being written. */
  readonly #writing = new Set<string>()

  constructor({ dir, group, retain = 2, onProblem, disk }: SnapshotStoreOptions) {
    if (!Number.isSafeInteger(retain) || retain < 1) throw new RangeError(`retain ${retain}: at least 1 is needed`)
    this.dir = dir
    this.group = group
    this.disk = disk ?? nodeDisk
    this.#retain = retain
    this.#onProblem = onProblem ?? (error => process.emitWarning(error))
  }

  async open(): Promise<void> {
    await this.disk.makeFolder(this.dir)
    for (const name of await this.disk.list(this.dir)) {
      if (name.endsWith('.new')) await this.disk.removeFile(`${this.dir}/${name}`)
      else if (isSnapshotFileName(name)) await this.#find(name)
    }
    this.#snapshots.sort(compareSnapshots)
    await this.disk.syncFolder(this.dir)
  }

  list(): readonly SnapshotInfo[] {
    return [...this.#snapshots]
  }

  async create(head: SnapshotHead): Promise<SnapshotSink> {
    const name = snapshotFileName(head)
    if (this.#writing.has(name)) throw new LogError('EXISTS', `${this.dir}/${name} is already being written`)
    this.#writing.add(name)
    const temporaryPath = `${this.dir}/${name}.new`
    try {
      await removeIfExists(this.disk, temporaryPath)
      return new FileSnapshotSink(this, head, await this.disk.open(temporaryPath, 'create'))
    } catch (error) {
      this.#writing.delete(name)
      throw error
    }
  }

  async openNewest(): Promise<SnapshotReader | null> {
    for (const info of this.list()) {
      const file = await openIfExists(this.disk, this.#pathOf(info), 'read')
      if (file !== null && (await this.#isVerified(info, file))) return new FileSnapshotReader(info, file)
      await file?.close()
    }
    return null
  }

  async purge(index: number): Promise<void> {
    this.#snapshots = this.#snapshots.filter(info => info.index >= index)
    for (const name of await this.disk.list(this.dir))
      if (isSnapshotFileName(name.replace(/\.new$/, '')) && Number.parseInt(name, 16) < index)
        await removeIfExists(this.disk, `${this.dir}/${name}`)
    await this.disk.syncFolder(this.dir)
  }

  /** Registers a snapshot after its file was durably renamed, and removes old snapshots. */
  async committed(info: SnapshotInfo): Promise<void> {
    this.#verified.add(info)
    const others = this.#snapshots.filter(other => compareSnapshots(other, info) !== 0)
    this.#snapshots = [...others, info].sort(compareSnapshots)
    try {
      await this.#removeOld()
    } catch (error) {
      this.#onProblem(asLogError(`removing old snapshots in ${this.dir}`, error))
    }
  }

  /** Called when a snapshot was committed or aborted. */
  ended(head: SnapshotHead): void {
    this.#writing.delete(snapshotFileName(head))
  }

  #pathOf(head: SnapshotHead): string {
    return `${this.dir}/${snapshotFileName(head)}`
  }

  async #find(name: string): Promise<void> {
    const file = await this.disk.open(`${this.dir}/${name}`, 'read')
    try {
      const info = await readSnapshotHeader(file, this.group)
      if (typeof info === 'string') this.#reportDamage(`${this.dir}/${name}`, info)
      else if (snapshotFileName(info) !== name)
        this.#reportDamage(`${this.dir}/${name}`, 'its name does not match its header')
      else this.#snapshots.push(info)
    } finally {
      await file.close()
    }
  }

  async #isVerified(info: SnapshotInfo, file: DiskFile): Promise<boolean> {
    if (this.#verified.has(info)) return true
    if (await isContentWhole(file, info)) {
      this.#verified.add(info)
      return true
    }
    this.#snapshots = this.#snapshots.filter(other => other !== info)
    this.#reportDamage(this.#pathOf(info), 'content')
    return false
  }

  /** Removes all snapshots that are older than the ones to keep. Only verified snapshots count as kept. */
  async #removeOld(): Promise<void> {
    let retained = 0
    for (const info of this.list()) {
      const path = this.#pathOf(info)
      if (retained >= this.#retain) {
        this.#snapshots = this.#snapshots.filter(other => other !== info)
        await removeIfExists(this.disk, path)
        continue
      }
      const file = await openIfExists(this.disk, path, 'read')
      if (file === null) continue
      try {
        if (await this.#isVerified(info, file)) retained++
      } finally {
        await file.close()
      }
    }
  }

  #reportDamage(path: string, what: string): void {
    const advice = 'It is ignored; the log and other snapshots are used instead'
    this.#onProblem(new LogError('DAMAGED', `${path} is damaged (${what}). ${advice}`))
  }
}

class FileSnapshotSink implements SnapshotSink {
  readonly #store: FileSnapshotStore
  readonly #head: SnapshotHead
  readonly #file: DiskFile
  #contentBytes = 0
  #checksum = 0
  #state: 'writing' | 'ended' = 'writing'

  constructor(store: FileSnapshotStore, head: SnapshotHead, file: DiskFile) {
    this.#store = store
    this.#head = head
    this.#file = file
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#assertWriting()
    await this.#file.writev([bytes], contentStart(this.#head) + this.#contentBytes)
    this.#contentBytes += bytes.length
    this.#checksum = crc32(bytes, this.#checksum)
  }

  async commit(): Promise<SnapshotInfo> {
    this.#assertWriting()
    const { disk, dir, group } = this.#store
    const configuration = new Uint8Array(this.#head.configuration)
    const counts = { contentBytes: this.#contentBytes, contentChecksum: this.#checksum }
    const info: SnapshotInfo = { ...this.#head, configuration, ...counts }
    const name = snapshotFileName(info)
    try {
      await this.#file.writev([encodeSnapshotHeader(group, info)], 0)
      await this.#file.datasync()
      await disk.rename(`${dir}/${name}.new`, `${dir}/${name}`)
      await disk.syncFolder(dir)
    } catch (error) {
      await this.abort()
      throw asLogError(`the snapshot ${dir}/${name}`, error)
    }
    await this.#end()
    await this.#store.committed(info)
    return info
  }

  async abort(): Promise<void> {
    if (this.#state === 'ended') return
    const { disk, dir } = this.#store
    await this.#end()
    await removeIfExists(disk, `${dir}/${snapshotFileName(this.#head)}.new`)
  }

  async #end(): Promise<void> {
    this.#state = 'ended'
    try {
      await this.#file.close()
    } finally {
      this.#store.ended(this.#head)
    }
  }

  #assertWriting(): void {
    if (this.#state === 'ended') throw new RangeError('the snapshot has already been committed or aborted')
  }
}

class FileSnapshotReader implements SnapshotReader {
  readonly info: SnapshotInfo
  readonly #file: DiskFile

  constructor(info: SnapshotInfo, file: DiskFile) {
    this.info = info
    this.#file = file
  }

  async read(position: number, bytesMax: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(Math.max(0, Math.min(bytesMax, this.info.contentBytes - position)))
    const count = bytes.length === 0 ? 0 : await this.#file.read(bytes, contentStart(this.info) + position)
    if (count < bytes.length)
      throw new LogError('DAMAGED', `the snapshot at ${this.info.index} was truncated while it was being read`)
    return bytes
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}

function asLogError(what: string, error: unknown): Error {
  // Out-of-space errors pass through unchanged, so that the caller can retry when there is space.
  if (error instanceof LogError || (error instanceof Error && lacksSpace(error))) return error
  return new LogError('IO', `${what}: ${asError(error).message}`, error)
}

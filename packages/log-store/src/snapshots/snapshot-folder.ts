/**
 * `SnapshotStores` on files. The folder of a Raft group is created with its first snapshot; most groups never need one,
 * and then use no file.
 *
 * Invariant: the name of a group's folder is durable before a snapshot in it exists.
 */
import { dirname } from 'node:path'
import { asError, LogError } from '../contract/log-error.ts'
import type {
  SnapshotHead,
  SnapshotInfo,
  SnapshotReader,
  SnapshotSink,
  SnapshotStore,
} from '../contract/snapshot-store.ts'
import type { SnapshotStores } from '../contract/snapshot-stores.ts'
import { type Clock, systemClock } from '../disk/clock.ts'
import { type Disk, listIfExists } from '../disk/disk.ts'
import { nodeDisk } from '../disk/node-disk.ts'
import { RetryingDisk } from '../disk/retrying-disk.ts'
import { Trash } from '../resources/trash.ts'
import { openSnapshotStore } from './file-snapshot-store.ts'

/** How long a snapshot waits for a file descriptor before it fails. The caller tries again later. */
const FILES_WAIT_MS = 10_000

/** Options of `openSnapshotFolder`. */
export interface SnapshotFolderOptions {
  /** Folder for the snapshots of all Raft groups. Created if it is missing. Its parent must exist and be durable. */
  readonly dir: string
  /** How many verified snapshots to keep of each Raft group, at least 1. Default 2. */
  readonly retain?: number
  /** How long removed snapshots stay in the trash. Default 10 minutes. */
  readonly trashKeepMs?: number
  /** Called with a damaged snapshot, or a file that could not be removed. Default: a process warning. */
  readonly onProblem?: (error: Error) => void
  /** File operations, which tests replace. Default: Node's file system. */
  readonly disk?: Disk
  /** The source of time and timers. Default: the system's clock. */
  readonly clock?: Clock
}

/**
 * Opens a node's snapshots folder. The snapshots of a Raft group are read when the group is opened.
 *
 * @throws LogError `IO`
 */
export async function openSnapshotFolder(options: SnapshotFolderOptions): Promise<SnapshotStores> {
  const { dir, clock = systemClock, retain = 2, trashKeepMs = 600_000 } = options
  if (!Number.isSafeInteger(retain) || retain < 1) throw new RangeError(`retain ${retain}: at least 1 is needed`)
  const onProblem = options.onProblem ?? (error => process.emitWarning(error))
  const disk = new RetryingDisk({ disk: options.disk ?? nodeDisk, clock, waitMs: FILES_WAIT_MS, onProblem })
  const trash = new Trash({ disk, clock, storeFolder: dir, keepMs: trashKeepMs, segmentsMax: 0, onProblem })
  try {
    await disk.makeFolder(dir)
    await disk.syncFolder(dirname(dir))
    // The previous process may have created the folder of a Raft group and stopped before its name was durable.
    await disk.syncFolder(dir)
    await trash.open()
  } catch (error) {
    throw ioError(`opening the snapshots in ${dir}`, error)
  }
  return new SnapshotFolder(disk, dir, trash, { retain, onProblem })
}

type StoreSettings = Required<Pick<SnapshotFolderOptions, 'retain' | 'onProblem'>>

class SnapshotFolder implements SnapshotStores {
  readonly #disk: Disk
  readonly #dir: string
  readonly #trash: Trash
  readonly #settings: StoreSettings

  constructor(disk: Disk, dir: string, trash: Trash, settings: StoreSettings) {
    this.#disk = disk
    this.#dir = dir
    this.#trash = trash
    this.#settings = settings
  }

  async open(group: number): Promise<SnapshotStore> {
    if (await this.#exists(group)) return this.#openStore(group)
    return new EmptySnapshotStore(() => this.#create(group))
  }

  async drop(group: number): Promise<void> {
    try {
      await this.#trash.take(this.#pathOf(group), `snapshots-${group}`)
      await this.#disk.syncFolder(this.#dir)
    } catch (error) {
      throw ioError(`removing the snapshots of group ${group} from ${this.#dir}`, error)
    }
  }

  async purge(group: number): Promise<void> {
    try {
      await this.#trash.purge(group)
    } catch (error) {
      throw ioError(`deleting the removed snapshots of group ${group} from ${this.#dir}`, error)
    }
  }

  async close(): Promise<void> {
    this.#trash.stop()
  }

  #pathOf(group: number): string {
    return `${this.#dir}/${group}`
  }

  async #exists(group: number): Promise<boolean> {
    try {
      return (await listIfExists(this.#disk, this.#pathOf(group))) !== null
    } catch (error) {
      throw ioError(`opening the snapshots in ${this.#pathOf(group)}`, error)
    }
  }

  async #create(group: number): Promise<SnapshotStore> {
    await this.#disk.makeFolder(this.#pathOf(group))
    await this.#disk.syncFolder(this.#dir)
    return this.#openStore(group)
  }

  #openStore(group: number): Promise<SnapshotStore> {
    return openSnapshotStore({ dir: this.#pathOf(group), group, disk: this.#disk, ...this.#settings })
  }
}

/** The store of a Raft group without snapshots. Its folder is created with the first one. */
class EmptySnapshotStore implements SnapshotStore {
  readonly #create: () => Promise<SnapshotStore>
  #creating: Promise<SnapshotStore> | undefined
  #created: SnapshotStore | undefined

  constructor(create: () => Promise<SnapshotStore>) {
    this.#create = create
  }

  list(): readonly SnapshotInfo[] {
    return this.#created?.list() ?? []
  }

  async create(head: SnapshotHead): Promise<SnapshotSink> {
    this.#creating ??= this.#create()
    try {
      this.#created = await this.#creating
    } catch (error) {
      // Creating the folder may have failed for lack of space, so the next snapshot tries again.
      this.#creating = undefined
      throw error
    }
    return this.#created.create(head)
  }

  async openNewest(): Promise<SnapshotReader | null> {
    return this.#created === undefined ? null : this.#created.openNewest()
  }

  async purge(index: number): Promise<void> {
    await this.#created?.purge?.(index)
  }
}

function ioError(what: string, error: unknown): LogError {
  if (error instanceof LogError) return error
  return new LogError('IO', `${what}: ${asError(error).message}`, error)
}

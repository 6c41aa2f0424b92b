/** Snapshots in memory. Only committed ones survive the store that wrote them. */
import { crc32 } from '@millrace/record'
import { LogError } from '../contract/log-error.ts'
import {
  compareSnapshots,
  type SnapshotHead,
  type SnapshotInfo,
  type SnapshotReader,
  type SnapshotSink,
  type SnapshotStore,
} from '../contract/snapshot-store.ts'
import type { SnapshotStores } from '../contract/snapshot-stores.ts'

interface StoredSnapshot {
  readonly info: SnapshotInfo
  readonly content: Uint8Array
}

/** A snapshot store in memory, for tests and simulations. */
export class MemorySnapshotStore implements SnapshotStore {
  readonly #retain: number
  /** Committed snapshots, newest first. */
  #snapshots: readonly StoredSnapshot[]
  readonly #writing = new Set<string>()

  /** @param retain how many snapshots to keep, at least 1 */
  constructor(retain = 2, snapshots: readonly StoredSnapshot[] = []) {
    if (!Number.isSafeInteger(retain) || retain < 1) throw new RangeError(`retain ${retain}: at least 1 is needed`)
    this.#retain = retain
    this.#snapshots = snapshots
  }

  /** Simulates a restart: returns a new store with the committed snapshots. */
  reopen(): MemorySnapshotStore {
    return new MemorySnapshotStore(this.#retain, this.#snapshots)
  }

  list(): readonly SnapshotInfo[] {
    return this.#snapshots.map(({ info }) => info)
  }

  async create(head: SnapshotHead): Promise<SnapshotSink> {
    const key = `${head.index}/${head.term}`
    if (this.#writing.has(key)) throw new LogError('EXISTS', `a snapshot at ${head.index} is already being written`)
    this.#writing.add(key)
    const chunks: Uint8Array[] = []
    const end = (): void => {
      if (!this.#writing.delete(key)) throw new RangeError('the snapshot has already been committed or aborted')
    }
    return {
      write: async bytes => {
        chunks.push(new Uint8Array(bytes))
      },
      commit: async () => {
        end()
        const content = joined(chunks)
        const contentBytes = content.length
        const info = {
          ...head,
          configuration: new Uint8Array(head.configuration),
          contentBytes,
          contentChecksum: crc32(content),
        }
        this.#keep({ info, content })
        return info
      },
      abort: async () => void this.#writing.delete(key),
    }
  }

  async openNewest(): Promise<SnapshotReader | null> {
    const [newest] = this.#snapshots
    if (newest === undefined) return null
    const { info, content } = newest
    return {
      info,
      read: async (position, bytesMax) => content.slice(position, position + bytesMax),
      close: async () => undefined,
    }
  }

  #keep(snapshot: StoredSnapshot): void {
    const others = this.#snapshots.filter(({ info }) => compareSnapshots(info, snapshot.info) !== 0)
    const all = [...others, snapshot].sort((a, b) => compareSnapshots(a.info, b.info))
    this.#snapshots = all.slice(0, this.#retain)
  }
}

/** The snapshots of all Raft groups of a node. */
export class MemorySnapshotStores implements SnapshotStores {
  readonly #retain: number
  readonly #groups = new Map<number, MemorySnapshotStore>()

  /** @param retain how many snapshots to keep of each Raft group, at least 1 */
  constructor(retain = 2) {
    this.#retain = retain
  }

  /**
   * Simulates a restart: returns new stores with the committed snapshots. This instance must not be used afterwards.
   */
  reopen(): MemorySnapshotStores {
    const next = new MemorySnapshotStores(this.#retain)
    for (const [group, store] of this.#groups) next.#groups.set(group, store.reopen())
    return next
  }

  async open(group: number): Promise<MemorySnapshotStore> {
    const store = this.#groups.get(group)?.reopen() ?? new MemorySnapshotStore(this.#retain)
    this.#groups.set(group, store)
    return store
  }

  async drop(group: number): Promise<void> {
    this.#groups.delete(group)
  }

  async close(): Promise<void> {
    // There is no background work to stop.
  }
}

function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(chunks.reduce((bytes, chunk) => bytes + chunk.length, 0))
  let at = 0
  for (const chunk of chunks) {
    whole.set(chunk, at)
    at += chunk.length
  }
  return whole
}

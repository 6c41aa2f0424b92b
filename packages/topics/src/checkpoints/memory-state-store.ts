/**
 * The in-memory state store, for tests and for brokers without a data folder. Like in LMDB, a commit is visible
 * immediately and durable only after a flush. A crash keeps some prefix of the commits since the last flush, each one
 * complete.
 */
import type { GroupValues } from './checkpoint-entries.ts'
import { readCheckpoint, writeCheckpoint } from './checkpoint-entries.ts'
import type { Checkpoint, StateEntry, StateStore, StoredState } from './state-store.ts'

type Values = Map<string, Uint8Array>

interface Commit {
  readonly group: number
  /** The Raft group's checkpoint entries after the commit. */
  readonly values: Values
}

export class MemoryStateStore implements StateStore {
  #groups = new Map<number, Values>()
  #durable = new Map<number, Values>()
  #unflushed: Commit[] = []

  load(group: number): StoredState | undefined {
    return readCheckpoint(groupValues(this.#groups.get(group) ?? new Map()), group)
  }

  async commit(group: number, checkpoint: Checkpoint): Promise<void> {
    await Promise.resolve()
    const values = new Map(this.#groups.get(group))
    writeCheckpoint(groupValues(values), group, checkpoint)
    this.#replace(group, values)
  }

  async flush(): Promise<void> {
    await Promise.resolve()
    for (const { group, values } of this.#unflushed) this.#durable.set(group, values)
    this.#unflushed = []
  }

  async drop(group: number): Promise<void> {
    await Promise.resolve()
    this.#replace(group, new Map())
  }

  close(): Promise<void> {
    return this.flush()
  }

  /** Number of commits that a crash would lose now. */
  get unflushed(): number {
    return this.#unflushed.length
  }

  /** The store as it is reopened after a crash that kept the first `kept` unflushed commits. */
  crash(kept = 0): MemoryStateStore {
    const survivor = new MemoryStateStore()
    for (const [group, values] of this.#durable) survivor.#durable.set(group, values)
    for (const { group, values } of this.#unflushed.slice(0, kept)) survivor.#durable.set(group, values)
    survivor.#groups = new Map(survivor.#durable)
    return survivor
  }

  /** Changes the stored bytes directly, like a faulty disk. */
  damage(group: number, change: (values: Map<string, Uint8Array>) => void): void {
    const values = new Map(this.#groups.get(group))
    change(values)
    this.#replace(group, values)
  }

  #replace(group: number, values: Values): void {
    this.#groups.set(group, values)
    this.#unflushed.push({ group, values })
  }
}

/** Keys are stored as hexadecimal text, which sorts like the bytes. */
function groupValues(values: Values): GroupValues {
  return {
    get: key => values.get(hex(key)),
    put: (key, value) => {
      values.set(hex(key), Uint8Array.from(value))
    },
    remove: key => {
      values.delete(hex(key))
    },
    *all(): Iterable<StateEntry> {
      for (const key of [...values.keys()].sort()) yield { key: Buffer.from(key, 'hex'), value: values.get(key)! }
    },
  }
}

function hex(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('hex')
}

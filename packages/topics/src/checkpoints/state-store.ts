/**
 * The interface to the storage of checkpoints: one `StateStore` per node, with one set of entries per group.
 *
 * It holds only data that can be rebuilt from the log: a missing or damaged checkpoint is replaced by a replay from the
 * log's base. Data that must never be lost (terms, votes, records) does not belong here. Implementations:
 * `openLmdbStateStore` and `MemoryStateStore` (`@millrace/topics/memory`).
 */
import type { AppliedPosition } from '@millrace/raft-node'

/** A key-value pair of a checkpoint. Keys are 1 to 1,024 bytes. */
export interface StateEntry {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

export interface StoredState {
  readonly applied: AppliedPosition
  /** The checkpoint's entries in key order, owned by the caller. */
  readonly entries: readonly StateEntry[]
}

export interface Checkpoint {
  readonly applied: AppliedPosition
  /** Whether this replaces the group's last checkpoint; otherwise it is a delta. */
  readonly full: boolean
  /** The entries to write, with distinct keys. Must not be changed before the commit has ended. */
  readonly puts: readonly StateEntry[]
  /** Keys to remove, none of them in `puts`. Ignored when `full`. */
  readonly deletes: readonly Uint8Array[]
}

export interface StateStore {
  /**
   * Reads and verifies the newest committed checkpoint. One that existed when the store was opened is durable.
   *
   * @returns undefined when the group has none
   * @throws StateStoreError CORRUPT, FORMAT_VERSION
   */
  load(group: number): StoredState | undefined
  /**
   * Writes entries and position in one transaction. They are visible to `load` when the promise resolves, and durable
   * after a later `flush`. After a crash before that, either this checkpoint or an earlier one is there, complete.
   *
   * @throws StateStoreError MISSING when there is no earlier checkpoint to change; IO
   */
  commit(group: number, checkpoint: Checkpoint): Promise<void>
  /** Resolves when everything committed so far is durable. */
  flush(): Promise<void>
  /** Removes all data of the group, damaged or not. */
  drop(group: number): Promise<void>
  /**
   * Removes the bytes of all entries that were replaced or deleted before the call. Commits wait meanwhile. Absent in stores
   * without files.
   *
   * @throws StateStoreError IO
   */
  purge?(): Promise<void>
  /** The Raft groups whose checkpoints were dropped since the last purge. Survives restarts. */
  unpurgedGroups?(): ReadonlySet<number>
  close(): Promise<void>
}

export type StateStoreErrorCode = 'CORRUPT' | 'FORMAT_VERSION' | 'MISSING' | 'UNREADABLE' | 'IO'

/** The errors of state stores. */
export class StateStoreError extends Error {
  readonly code: StateStoreErrorCode

  /** @param group -1 when the error concerns the whole store */
  constructor(code: StateStoreErrorCode, group: number, what: string, cause?: unknown) {
    super(group < 0 ? `state store: ${what}` : `state of group ${group}: ${what}`, cause === undefined ? {} : { cause })
    this.name = 'StateStoreError'
    this.code = code
  }
}

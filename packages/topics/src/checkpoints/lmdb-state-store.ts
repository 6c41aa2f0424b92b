/**
 * Checkpoints in LMDB: one environment per node with one database, whose keys are {group, entry key}. It holds only
 * data that can be rebuilt from the log. A damaged page of LMDB may lead to an older state or to none, but never to a
 * wrong one, because everything that is read is verified.
 *
 * `overlappingSync` is off: with it on, a failed flush leaves its promise pending indefinitely and the failed values
 * visible. With it off, a transaction is durable when it returns, and throws otherwise. A transaction during which the
 * last process was killed may be visible without being durable, so the file is flushed when it is opened.
 *
 * A transaction blocks the process until the disk has stored it. Therefore all changes of one turn of the event loop
 * share one: a thousand groups with a flush each would block for seconds, and lose their leaders.
 */

import { isOutOfFiles } from '@millrace/log-store'
import { setImmediate } from '@millrace/record/real-timers'
import type { GroupValues } from './checkpoint-entries.ts'
import { readCheckpoint, writeCheckpoint } from './checkpoint-entries.ts'
import { assertSpaceFree, LmdbEnvironment, type Values } from './lmdb-environment.ts'
import { fullKey, GROUP_BYTES } from './lmdb-keys.ts'
import type { Checkpoint, StateEntry, StateStore, StoredState } from './state-store.ts'
import { StateStoreError } from './state-store.ts'

/**
 * Opens or creates the LMDB environment in `folder`.
 *
 * @throws StateStoreError UNREADABLE with the folder and what to do; the system's EMFILE or ENFILE when there are too
 * few file descriptors: then nothing was opened and the caller may try again
 */
export function openLmdbStateStore(folder: string): StateStore {
  try {
    return new LmdbStateStore(new LmdbEnvironment(folder))
  } catch (error) {
    if (isOutOfFiles(error)) throw error
    const reason = error instanceof Error ? error.message : String(error)
    const what = `${folder} cannot be opened (${reason}); it can be rebuilt from the log: move the folder away and start again`
    throw new StateStoreError('UNREADABLE', -1, what, error)
  }
}

/** A pending change of one Raft group's checkpoint entries. */
interface Change {
  readonly group: number
  /** Approximate number of checkpoint entries to write or remove. */
  readonly entries: number
  readonly isDrop?: true
  /** Runs within an LMDB transaction, and a second time in another one if the first failed. */
  readonly apply: (values: GroupValues) => void
  readonly done: () => void
  readonly failed: (error: StateStoreError) => void
}

/** Entries per LMDB transaction, unless a single checkpoint has more: about 10 ms of work. */
const ENTRIES_TOGETHER = 2_000

class LmdbStateStore implements StateStore {
  readonly #environment: LmdbEnvironment
  #waiting: Change[] = []
  #isPurging = false
  /** The purge that has not started yet. Concurrent calls of `purge` share it. */
  #nextPurge: Promise<void> | undefined
  #lastPurge: Promise<unknown> = Promise.resolve()

  constructor(environment: LmdbEnvironment) {
    this.#environment = environment
  }

  load(group: number): StoredState | undefined {
    return readCheckpoint(groupValues(this.#environment.values, group), group)
  }

  commit(group: number, checkpoint: Checkpoint): Promise<void> {
    const entries = 1 + checkpoint.puts.length + checkpoint.deletes.length
    return this.#change({ group, entries, apply: values => writeCheckpoint(values, group, checkpoint) })
  }

  async flush(): Promise<void> {
    await this.#environment.values.flushed
  }

  drop(group: number): Promise<void> {
    const isWaiting = this.#waiting.some(change => change.group === group)
    // Avoid a transaction: every new replica drops its checkpoint, and most have none.
    if (!isWaiting && isEmpty(groupValues(this.#environment.values, group).all())) return Promise.resolve()
    const apply = (values: GroupValues): void => {
      for (const { key } of [...values.all()]) values.remove(key)
    }
    return this.#change({ group, entries: 1, isDrop: true, apply })
  }

  unpurgedGroups(): ReadonlySet<number> {
    return this.#environment.dropped
  }

  purge(): Promise<void> {
    this.#nextPurge ??= this.#lastPurge.then(() => this.#purge())
    // Ignore a failed purge here: its callers get the error from the returned promise.
    this.#lastPurge = Promise.allSettled([this.#nextPurge])
    return this.#nextPurge
  }

  async #purge(): Promise<void> {
    await new Promise(resolve => setImmediate(resolve))
    this.#nextPurge = undefined
    this.#isPurging = true
    try {
      await this.#environment.rewrite()
    } catch (error) {
      throw new StateStoreError('IO', -1, `${this.#environment.folder} could not be rewritten: ${String(error)}`, error)
    } finally {
      this.#isPurging = false
      this.#commitWaiting()
    }
  }

  async close(): Promise<void> {
    while (this.#isPurging || this.#nextPurge !== undefined) await this.#lastPurge
    while (this.#waiting.length > 0) this.#commitWaiting()
    await this.#environment.close()
  }

  #change(change: Omit<Change, 'done' | 'failed'>): Promise<void> {
    return new Promise((done, failed) => {
      this.#waiting.push({ ...change, done, failed })
      if (this.#waiting.length === 1) setImmediate(() => this.#commitWaiting())
    })
  }

  /**
   * Commits the waiting checkpoint writes in one LMDB transaction. If it fails, each gets its own, so that only the bad
   * one fails.
   */
  #commitWaiting(): void {
    if (this.#isPurging) return
    const changes = this.#takeWaiting()
    if (this.#waiting.length > 0) setImmediate(() => this.#commitWaiting())
    if (changes.length === 0 || this.#commit(changes)) return
    for (const change of changes) this.#commit([change])
  }

  #takeWaiting(): readonly Change[] {
    let entries = 0
    const fits = this.#waiting.findIndex(change => {
      entries += change.entries
      return entries > ENTRIES_TOGETHER
    })
    return this.#waiting.splice(0, fits < 0 ? this.#waiting.length : Math.max(fits, 1))
  }

  /**
   * Commits checkpoint writes in one LMDB transaction.
   * @returns false if a transaction of several writes failed; they stay pending, so that each can be retried alone
   */
  #commit(changes: readonly Change[]): boolean {
    try {
      assertSpaceFree(this.#environment.folder)
      this.#environment.markDropped(changes.flatMap(({ group, isDrop }) => (isDrop ? group : [])))
      // Avoid asynchronous transactions: when a commit fails (a full disk), lmdb 3.5.6 also rejects a second,
      // unreachable promise, which would crash the process.
      this.#environment.values.transactionSync(() => {
        for (const { group, apply } of changes) apply(groupValues(this.#environment.values, group))
      })
    } catch (error) {
      if (changes.length > 1) return false
      const [change] = changes
      change!.failed(this.#named(change!.group, error))
      return true
    }
    for (const { done } of changes) done()
    return true
  }

  #named(group: number, error: unknown): StateStoreError {
    if (error instanceof StateStoreError) return error
    const what = `a checkpoint could not be written to ${this.#environment.folder}: ${error instanceof Error ? error.message : String(error)}`
    return new StateStoreError('IO', group, what, error)
  }
}

function isEmpty(entries: Iterable<unknown>): boolean {
  for (const _ of entries) return false
  return true
}

function groupValues(values: Values, group: number): GroupValues {
  return {
    get: key => values.getBinary(fullKey(group, key)),
    put: (key, value) => {
      values.putSync(fullKey(group, key), value)
    },
    remove: key => {
      values.removeSync(fullKey(group, key))
    },
    *all(): Iterable<StateEntry> {
      const range = { start: fullKey(group, new Uint8Array(0)), end: fullKey(group + 1, new Uint8Array(0)) }
      for (const { key, value } of values.getRange(range)) yield { key: key.subarray(GROUP_BYTES), value }
    },
  }
}

/**
 * Writes the checkpoints of one state machine, one after another. Each holds the changes since the previous one.
 *
 * Invariant: collected changes are either stored or marked as pending again, so a failed checkpoint loses nothing.
 */

import type { AppliedPosition } from '@millrace/raft-node'
import { invariants } from '@millrace/record'
import type { StateEntry, StateStore } from './state-store.ts'

/** The state changes for one checkpoint, collected synchronously so that they match the applied position. */
export interface StateChanges {
  readonly applied: AppliedPosition
  readonly puts: readonly StateEntry[]
  readonly deletes: readonly Uint8Array[]
  /** Marks the state changes as pending again, because their checkpoint was not stored. */
  retain(): void
}

export class CheckpointWriter {
  readonly #store: StateStore
  readonly #group: number
  /** @param full collects the whole state instead of the changes */
  readonly #collect: (full: boolean) => StateChanges
  #full: boolean
  #stored: AppliedPosition
  #last: Promise<unknown> = Promise.resolve()

  /** @param stored position of the checkpoint that the machine started from; undefined when there was none */
  constructor(
    store: StateStore,
    group: number,
    stored: AppliedPosition | undefined,
    collect: (full: boolean) => StateChanges,
  ) {
    this.#store = store
    this.#group = group
    this.#collect = collect
    this.#full = stored === undefined
    this.#stored = stored ?? { index: 0, term: 0 }
  }

  /**
   * Writes a checkpoint.
   * @returns the applied position that is durable now
   * @throws StateStoreError
   */
  write(): Promise<AppliedPosition> {
    const next = this.#last.then(() => this.#write())
    // The caller gets the error; the next checkpoint must not fail because of it.
    this.#last = next.catch(() => undefined)
    return next
  }

  /** Makes the next checkpoint a full one, because more has changed than the machine can collect as changes. */
  writeAllNext(): void {
    this.#full = true
  }

  /**
   * Writes a full checkpoint of a state that replaced the previous one. Changes that were collected before are void.
   *
   * @returns the position that is durable now
   * @throws StateStoreError
   */
  replace(): Promise<AppliedPosition> {
    // A checkpoint that is already queued will collect the new state, too.
    this.#full = true
    const next = this.#last.then(() => {
      this.#full = true
      this.#stored = { index: 0, term: 0 }
      return this.#write()
    })
    this.#last = next.catch(() => undefined)
    return next
  }

  async #write(): Promise<AppliedPosition> {
    const full = this.#full
    const changes = this.#collect(full)
    const { applied, puts, deletes } = changes
    if (applied.index === this.#stored.index) {
      changes.retain()
      return this.#stored
    }
    // Clear the flag before the commit, so that a request for a full checkpoint during the commit is not lost.
    this.#full = false
    try {
      await this.#store.commit(this.#group, { applied, full, puts, deletes })
      await invariants?.pause('a checkpoint is written, and not flushed')
      await this.#store.flush()
    } catch (error) {
      this.#full ||= full
      changes.retain()
      throw error
    }
    this.#stored = applied
    return applied
  }
}

/**
 * The base class of the catalogue and partition state machines: applied position, checkpoints, snapshots and state
 * checksum.
 *
 * Invariant: the state is a function of the frames up to `applied`. A frame that contradicts the state, or that this
 * version does not know, throws and halts the replica. Its partial changes are never stored, so a version that can
 * apply it starts from the state before it.
 */
import type { SnapshotInfo, SnapshotStore } from '@millrace/log-store'
import type { AppliedPosition, LeadershipEvent, MachineSnapshots, StateMachine, StateView } from '@millrace/raft-node'
import { BIRTH_INDEX } from '@millrace/raft-node'
import { type Frame, invariants } from '@millrace/record'
import { InvariantError } from '../base/invariant-error.ts'
import { digestOf } from './checkpoint-entries.ts'
import { CheckpointWriter, type StateChanges } from './checkpoint-writer.ts'
import { decodeStateSnapshot, encodeStateSnapshot } from './state-snapshot.ts'
import type { StateEntry, StateStore, StoredState } from './state-store.ts'

export interface CheckpointedMachineOptions {
  readonly group: number
  /** The machine's name in error messages. */
  readonly name: string
  readonly stateStore: StateStore
  /** The group's checkpoint; absent: the whole state comes from the log. */
  readonly stored?: StoredState | undefined
  /** Where the log begins. Earlier state must be in `stored`, or comes from another replica through `snapshots`. */
  readonly base: { readonly index: number }
  /** Without a snapshot store, other replicas can get the state only from the log. */
  readonly snapshotStore?: SnapshotStore | undefined
  readonly snapshotKind: MachineSnapshots['kind']
}

export interface SnapshotGuard {
  /** Runs before a received snapshot that contains state is installed. See `MachineSnapshots.prepare`. */
  beforeSnapshot(snapshot: SnapshotInfo, stored: StoredState): Promise<void>
}

export abstract class CheckpointedMachine implements StateMachine {
  readonly group: number
  readonly snapshots?: MachineSnapshots
  #snapshotGuard: SnapshotGuard | undefined
  readonly #name: string
  readonly #stateStore: StateStore
  readonly #checkpoints: CheckpointWriter
  #applied: AppliedPosition
  #nextIndex: number
  /** Stays true if applying a frame threw: the state may then be partly updated. */
  #isApplying = false

  /** @throws InvariantError when neither the checkpoint nor the log has the beginning of the state */
  protected constructor(options: CheckpointedMachineOptions) {
    const { group, name, stateStore, stored, base, snapshotStore, snapshotKind } = options
    if (stored === undefined && base.index > BIRTH_INDEX && snapshotStore === undefined) {
      throw new InvariantError(`${name}: the log begins after ${base.index} and there is no checkpoint`)
    }
    if (stored !== undefined && stored.applied.index < base.index) {
      throw new InvariantError(`${name}: checkpoint at index ${stored.applied.index}, log from ${base.index}`)
    }
    this.group = group
    this.#name = name
    this.#stateStore = stateStore
    this.#applied = stored?.applied ?? { index: 0, term: 0 }
    // Expect no entry at or below the initial base of all Raft groups, even if a joining replica's log still has base
    // 0. The snapshot that raises its base has no state, and so does not set the applied index.
    this.#nextIndex = (stored?.applied.index ?? Math.max(base.index, BIRTH_INDEX)) + 1
    this.#checkpoints = new CheckpointWriter(stateStore, group, stored?.applied, full => this.#collect(full))
    if (snapshotStore !== undefined) {
      const restore: MachineSnapshots['restore'] = (snapshot, content) => this.#restore(snapshot, content)
      this.snapshots = {
        kind: snapshotKind,
        store: snapshotStore,
        view: () => this.#view(),
        restore,
        ...(snapshotKind === 'base' && { prepare: (snapshot, content) => this.#prepare(snapshot, content) }),
      }
    }
  }

  /** The whole state, as in a full checkpoint. The entries do not change afterwards. */
  abstract stateEntries(): readonly StateEntry[]

  /** Returns the checkpoint entries that have changed since the last call. */
  protected abstract takeChanges(): Omit<StateChanges, 'applied'>

  /** @returns the result for the frame's proposer */
  protected abstract applyFrame(frame: Frame): unknown

  /** Called after a batch of frames was applied. */
  protected abstract appliedBatch(): void

  /**
   * Replaces the state with that of a snapshot.
   * @param stored undefined for a new Raft group's initial snapshot, whose state is empty
   */
  protected abstract replaceState(stored: StoredState | undefined, snapshot: SnapshotInfo): void

  /** Called once the state from an installed snapshot is durable. */
  protected abstract replaced(): void

  abstract leadership(event: LeadershipEvent): void

  get applied(): AppliedPosition {
    return this.#applied
  }

  /** Lets the guard delay or refuse snapshots from now on. */
  setSnapshotGuard(guard: SnapshotGuard): void {
    this.#snapshotGuard = guard
  }

  /** A checksum of the state: equal on all replicas at the same applied index. */
  stateHash(): number {
    return digestOf(this.stateEntries())
  }

  apply(frames: readonly Frame[]): readonly unknown[] | undefined {
    let results: unknown[] | undefined
    this.#isApplying = true
    for (let at = 0; at < frames.length; at++) {
      const frame = frames[at]!
      const { index, term } = frame.header
      // A checkpoint may be ahead of what the log knew to be committed when it was opened.
      if (index < this.#nextIndex) continue
      if (index !== this.#nextIndex) throw this.broken(frame, `arrived where ${this.#nextIndex} was expected`)
      const result = this.applyFrame(frame)
      if (result !== undefined) {
        results ??= new Array<unknown>(frames.length)
        results[at] = result
      }
      this.#nextIndex = index + 1
      this.#applied = { index, term }
    }
    this.#isApplying = false
    this.appliedBatch()
    return results
  }

  checkpoint(): Promise<AppliedPosition> {
    return this.#checkpoints.write()
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  /** Advances the applied position to `last`, skipping frames that were lost or could not be applied. */
  protected skipTo(last: AppliedPosition): void {
    if (last.index < this.#nextIndex) {
      throw new InvariantError(`${this.#name}: entry ${last.index} is given up, and entry ${this.#nextIndex} is due`)
    }
    this.#applied = { index: last.index, term: last.term }
    this.#nextIndex = last.index + 1
    this.#isApplying = false
  }

  /** Makes the next checkpoint a full one, because more has changed than can be collected as changes. */
  protected writeAllNext(): void {
    this.#checkpoints.writeAllNext()
  }

  protected broken({ header }: Frame, what: string): InvariantError {
    return new InvariantError(`${this.#name}: entry ${header.index} of term ${header.term} ${what}`)
  }

  #collect(full: boolean): StateChanges {
    this.#assertWhole()
    const changes = this.takeChanges()
    if (!full) return { applied: this.#applied, ...changes }
    return { applied: this.#applied, puts: this.stateEntries(), deletes: [], retain: changes.retain }
  }

  /** @throws InvariantError if a frame was only partly applied */
  #assertWhole(): void {
    if (this.#isApplying) throw new InvariantError(`${this.#name}: entry ${this.#nextIndex} was only partly applied`)
  }

  /** After a failed apply, serves the checkpoint: it is the newest consistent state, and the log continues from it. */
  #view(): StateView {
    const stored = this.#isApplying ? this.#stateStore.load(this.group) : undefined
    if (stored === undefined) this.#assertWhole()
    const { applied, entries } = stored ?? { applied: this.#applied, entries: this.stateEntries() }
    return { applied, content: () => encodeStateSnapshot(applied, entries), release: () => undefined }
  }

  async #prepare(snapshot: SnapshotInfo, content: AsyncIterable<Uint8Array>): Promise<void> {
    if (snapshot.contentBytes > 0)
      await this.#snapshotGuard?.beforeSnapshot(snapshot, await decodeStateSnapshot(content))
  }

  async #restore(snapshot: SnapshotInfo, content: AsyncIterable<Uint8Array>): Promise<AppliedPosition> {
    const stored = snapshot.contentBytes === 0 ? undefined : await decodeStateSnapshot(content)
    if (this.snapshots?.kind === 'applied' && stored?.applied.index !== snapshot.index) {
      const found = stored?.applied.index ?? 0
      throw new InvariantError(`${this.#name}: a snapshot at ${snapshot.index} of the state at ${found}`)
    }
    this.replaceState(stored, snapshot)
    this.#isApplying = false
    this.#applied = stored?.applied ?? { index: snapshot.index, term: snapshot.term }
    this.#nextIndex = this.#applied.index + 1
    await invariants?.pause('a snapshot has replaced the state, and is not durable')
    const durable = await this.#checkpoints.replace()
    this.replaced()
    return durable
  }
}

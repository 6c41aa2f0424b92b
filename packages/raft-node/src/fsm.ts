/**
 * A general-purpose replicated state machine over commands. Its state is in memory, and is recovered from the newest
 * snapshot in a `SnapshotStore` plus the log.
 */
import type { SnapshotInfo, SnapshotStore } from '@millrace/log-store'
import { FrameKind, framePayload } from '@millrace/record'
import type { AppliedPosition, MachineSnapshots, StateView } from './group/machine-snapshots.ts'
import type { StateMachine } from './group/state-machine.ts'
import { contentOf } from './snapshots/snapshot-content.ts'

/** A point-in-time view of the state, created by {@link Fsm.snapshot}. */
export interface FsmSnapshot {
  /** The serialized state, in chunks of any size. A chunk's buffer may be reused once the next is requested. */
  content(): AsyncIterable<Uint8Array>
  /** Called when the snapshot view is no longer needed, whether or not it was read. */
  release?(): void
}

/** The application's state machine, which `createRaft` replicates. */
export interface Fsm {
  /**
   * Applies a batch of commands in log order, and returns a result for each. Must be deterministic (no clock, no
   * randomness), must not modify the bytes, and must not throw, which would halt the replica.
   */
  apply(commands: readonly Uint8Array[]): readonly unknown[]
  /** Synchronously captures the current state. Commands applied while the view is read must not change it. */
  snapshot(): FsmSnapshot
  /** Replaces the state by the content of a snapshot. No command is applied meanwhile. */
  restore(content: AsyncIterable<Uint8Array>): Promise<void>
}

/**
 * Creates a state machine from the newest intact snapshot in `store`.
 *
 * @param store the Raft group's snapshots; the state machine does not close it
 * @throws the error of `Fsm.restore`
 */
export async function openFsm(fsm: Fsm, store: SnapshotStore): Promise<StateMachine> {
  const reader = await store.openNewest()
  if (reader === null) return new FsmMachine(fsm, store, { index: 0, term: 0 })
  try {
    await fsm.restore(contentOf(reader))
  } finally {
    await reader.close()
  }
  return new FsmMachine(fsm, store, reader.info)
}

class FsmMachine implements StateMachine {
  readonly applied: AppliedPosition
  readonly snapshots: MachineSnapshots
  readonly #fsm: Fsm
  readonly #store: SnapshotStore
  #last: AppliedPosition

  constructor(fsm: Fsm, store: SnapshotStore, { index, term }: AppliedPosition) {
    this.#fsm = fsm
    this.#store = store
    this.applied = { index, term }
    this.#last = this.applied
    this.snapshots = {
      kind: 'applied',
      store,
      view: () => this.#view(),
      restore: (snapshot, content) => this.#restore(snapshot, content),
    }
  }

  apply(frames: Parameters<StateMachine['apply']>[0]): readonly unknown[] {
    const commands = frames.filter(frame => frame.header.kind === FrameKind.command)
    const results = commands.length === 0 ? [] : this.#fsm.apply(commands.map(framePayload))
    this.#last = frames[frames.length - 1]!.header
    let next = 0
    return frames.map(frame => (frame.header.kind === FrameKind.command ? results[next++] : undefined))
  }

  leadership(): void {
    // Applying commands does not depend on leadership.
  }

  /** The newest snapshot serves as the checkpoint; the node decides when to take one. */
  async checkpoint(): Promise<AppliedPosition> {
    const newest = this.#store.list()[0]
    return newest === undefined ? { index: 0, term: 0 } : { index: newest.index, term: newest.term }
  }

  async close(): Promise<void> {
    // There are no resources to release.
  }

  #view(): StateView {
    const { index, term } = this.#last
    const view = this.#fsm.snapshot()
    return { applied: { index, term }, content: () => view.content(), release: () => view.release?.() }
  }

  async #restore({ index, term }: SnapshotInfo, content: AsyncIterable<Uint8Array>): Promise<AppliedPosition> {
    await this.#fsm.restore(content)
    this.#last = { index, term }
    return this.#last
  }
}

/**
 * The seam to state machines whose state can be handed to other replicas as a whole.
 *
 * Two kinds. `applied`: the log is trimmed behind the state; a snapshot is of the applied index, taken by thresholds, and is
 * what the next start begins with. `base`: the log is the data and is trimmed by its own rules; a snapshot is of the log's
 * base, made when a replica needs one, and its content may be ahead of that: the replica that receives it stores the entries in
 * between, and does not apply them again.
 */
import type { SnapshotInfo, SnapshotStore } from '@millrace/log-store'
import type { AppliedPosition } from './state-machine.ts'

/** The state at one applied position. It does not change while entries are applied. */
export interface StateView {
  readonly applied: AppliedPosition
  /**
   * The content, in order, in pieces of any size. A piece may be reused when the next one is asked for. Called once, and
   * perhaps not read to its end.
   */
  content(): AsyncIterable<Uint8Array>
  /** Called exactly once, when the view is not needed any more. */
  release(): void
}

export interface MachineSnapshots {
  readonly kind: 'applied' | 'base'
  readonly store: SnapshotStore
  /**
   * Makes a view, synchronously, between two batches of entries. After `apply` has failed, it is of an earlier state, at least
   * that of the newest checkpoint.
   */
  view(): StateView
  /**
   * Called when a snapshot has arrived, before the algorithm learns of it. The replica goes on voting and applying meanwhile. A
   * rejection refuses the snapshot, and the leader offers it again.
   */
  prepare?(snapshot: SnapshotInfo, content: AsyncIterable<Uint8Array>): Promise<void>
  /**
   * Replaces the state by the content of a view. Durable, or sure to be read from the store's newest snapshot at the next
   * start, when it resolves. No other method but `leadership` is called meanwhile; afterwards `apply` goes on after the
   * position that is returned. For kind `base`, the content is empty in a new group (`BIRTH_INDEX`): the state is that of an
   * empty log from `snapshot` on. A throw halts the replica.
   *
   * @param snapshot what the log's base will be; belongs to the node
   */
  restore(snapshot: SnapshotInfo, content: AsyncIterable<Uint8Array>): Promise<AppliedPosition>
}

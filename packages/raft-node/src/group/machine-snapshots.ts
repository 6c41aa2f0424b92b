/**
 * The interface for state machines whose whole state can be sent to other replicas.
 *
 * There are two kinds. With `applied`, snapshots are taken at the applied index when a threshold is reached, the log is
 * trimmed behind them, and a restart begins from the newest one. With `base`, the log is the data and has its own
 * retention. A snapshot is then created on demand for the log's base, but its content may be further ahead: the
 * receiver stores the entries in between without applying them again.
 */
import type { SnapshotInfo, SnapshotStore } from '@millrace/log-store'

/** The state at one applied position. It does not change while entries are applied. */
export interface StateView {
  readonly applied: AppliedPosition
  /**
   * Streams the state in chunks of any size. A chunk's buffer may be reused once the next is requested. Called once,
   * and possibly not read to the end.
   */
  content(): AsyncIterable<Uint8Array>
  /** Called exactly once, when this point-in-time view of the state machine is no longer needed. */
  release(): void
}

/** How a state machine captures and restores its state. */
export interface MachineSnapshots {
  readonly kind: 'applied' | 'base'
  readonly store: SnapshotStore
  /**
   * Synchronously captures the state between two apply batches. After `apply` has failed, captures an earlier state, no
   * older than the newest checkpoint.
   */
  view(): StateView
  /**
   * Called when a snapshot has arrived, before the Raft core sees it. The replica continues to vote and apply
   * meanwhile. A rejection refuses the snapshot, and the leader offers it again.
   */
  prepare?(snapshot: SnapshotInfo, content: AsyncIterable<Uint8Array>): Promise<void>
  /**
   * Replaces the state with a snapshot's content. On resolution the state must be durable, or recoverable from the
   * store's newest snapshot at the next start. Only `leadership` may be called meanwhile; afterwards `apply` continues
   * after the returned position. A state machine that takes its snapshots at the log's base must accept empty content,
   * which is the initial state of a new Raft group. A throw halts the replica.
   *
   * @param snapshot the log's future base; owned by the node
   */
  restore(snapshot: SnapshotInfo, content: AsyncIterable<Uint8Array>): Promise<AppliedPosition>
}

/** The index and term of the last entry that a state covers. */
export interface AppliedPosition {
  readonly index: number
  readonly term: number
}

/** The output of a Raft group: everything that its caller must do. */

import type { HardState } from './config.ts'
import type { Entry } from './entry.ts'
import type { LogIndex, ReplicaId } from './ids.ts'
import type { FetchRequest } from './input.ts'
import type { Message, SnapshotMeta } from './message.ts'

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

/** Volatile Raft state, which is not persisted. */
export interface SoftState {
  readonly role: Role
  readonly leader: ReplicaId
}

/**
 * One storage write. The caller stores the hard state, then the snapshot, then the entries, durably if `mustSync`. Only
 * then does it deliver `responses`: local ones through `step`, the others over the network. A Raft group's tasks run in
 * order; even a task without entries waits for earlier writes. If the first entry's index is not above the end of the
 * stored log, the log is replaced from that index on.
 */
export interface AppendTask<P = unknown> {
  readonly entries: readonly Entry<P>[]
  readonly hardState?: HardState
  readonly snapshot?: SnapshotMeta<P>
  readonly mustSync: boolean
  readonly responses: readonly Message<P>[]
}

/** Committed entries to apply, in log order. Afterwards the caller delivers `responses` through `step`. */
export interface ApplyTask<P = unknown> {
  readonly entries: readonly Entry<P>[]
  readonly responses: readonly Message<P>[]
}

/** The read with this `context` is linearizable when the applied index has reached `index`. */
export interface ReadState {
  readonly index: LogIndex
  readonly context: number
  /** Whether the read could not be confirmed because leadership was lost. Then `index` is 0. */
  readonly aborted?: boolean
}

export interface Output<P = unknown> {
  /** Messages to send immediately, in parallel with the append task. They do not depend on it. */
  readonly messages: readonly Message<P>[]
  readonly append?: AppendTask<P>
  readonly apply?: ApplyTask<P>
  readonly fetch: readonly FetchRequest[]
  readonly reads: readonly ReadState[]
  readonly soft?: SoftState
  /**
   * Whether a peer needs a snapshot and the core knows none. The caller answers with `snapshotAvailable`. Repeated
   * until then.
   */
  readonly snapshotWanted?: boolean
}

/** All inputs of a group: `RaftGroup.step` accepts nothing else. */

import type { TermRun } from './config.ts'
import type { ConfigChange, Configuration } from './configuration.ts'
import type { Entry, HoleRange } from './entry.ts'
import type { LogIndex, ReplicaId, Term } from './ids.ts'
import type { Message, SnapshotMeta } from './message.ts'

export type Input<P = unknown> =
  /** A message from a peer, or a response of an append or apply task that is addressed to this replica itself. */
  | { readonly type: 'message'; readonly message: Message<P>; readonly nowMs?: number }
  /** One unit of logical time (see `electionTicks`, `heartbeatTicks`). `nowMs`: monotonic clock, for lease reads. */
  | { readonly type: 'tick'; readonly nowMs?: number }
  /** Entries to append. Either all are accepted in order, or none. */
  | { readonly type: 'propose'; readonly entries: readonly ProposedEntry<P>[] }
  | { readonly type: 'proposeConfigChange'; readonly change: ConfigChange; readonly payload?: P | null }
  /** Requests a linearizable read. The answer is a `ReadState` with the same `context`. */
  | { readonly type: 'readIndex'; readonly context: number; readonly nowMs?: number }
  /**
   * Enables lease reads at run time, because a new replica learns only from its configuration that the Raft group uses
   * them.
   */
  | { readonly type: 'leaseReads' }
  | { readonly type: 'transferLeader'; readonly target: ReplicaId }
  | { readonly type: 'campaign' }
  | { readonly type: 'forgetLeader' }
  /** The transport could not reach a peer, so the leader stops pipelining and probes it. */
  | { readonly type: 'unreachable'; readonly peer: ReplicaId }
  | { readonly type: 'snapshotStatus'; readonly peer: ReplicaId; readonly status: 'finished' | 'failed' }
  /** The answer to a `FetchRequest`. `entries` are contiguous from `request.from`, possibly fewer than requested. */
  | { readonly type: 'entriesFetched'; readonly request: FetchRequest; readonly entries: readonly Entry<P>[] }
  | { readonly type: 'fetchFailed'; readonly request: FetchRequest; readonly reason: 'compacted' | 'damaged' | 'io' }
  /**
   * The caller has removed the log up to and including `index`, so that (index, term) is its new base. `configuration`
   * is in force at `index`, since `configurationIndex`. It is needed only if the removed entries include configuration
   * changes that were applied before this replica started, because the core never saw those.
   */
  | {
      readonly type: 'compacted'
      readonly index: LogIndex
      readonly term: Term
      readonly configuration?: Configuration
      readonly configurationIndex?: LogIndex
    }
  /** Reports all ranges that storage cannot read, sorted and disjoint. Sent when new damage is found. */
  | { readonly type: 'holesFound'; readonly holes: readonly HoleRange[] }
  /**
   * The entries [first, last], which are a hole or a part of one, can be read again. `terms` covers them;
   * `configurations` are the configuration entries among them, in order.
   */
  | {
      readonly type: 'holeFilled'
      readonly first: LogIndex
      readonly last: LogIndex
      readonly terms: readonly TermRun[]
      /** Term of the entry before the repaired ones. Required if that entry stays unreadable. */
      readonly prevTerm?: Term
      readonly configurations: readonly Entry<P>[]
    }
  /** The state of the state machine is unusable until `stateRestored`. A leader or a candidate becomes a follower. */
  | { readonly type: 'stateLost' }
  /** Tells the Raft core that the state machine has loaded a peer's state. The log is unchanged. */
  | { readonly type: 'stateRestored'; readonly state: RestoredState }
  /** The leader steps down, because it lacks entries that it cannot get. Another replica may have them. */
  | { readonly type: 'stepDown' }
  /** A leader stops or resumes advancing its commit index. A hold also ends with the leadership. */
  | { readonly type: 'holdCommit'; readonly isHeld: boolean }
  /**
   * Offers the Raft core the newest snapshot for sending to peers. Until one is offered, the core sends snapshot
   * metadata for the log's base, and the caller supplies the state at that index.
   */
  | { readonly type: 'snapshotAvailable'; readonly snapshot: SnapshotMeta<P> }
  /**
   * A configuration entry of an apply task was applied, before the `storageApplied` for the whole task. Optional:
   * `storageApplied` has the same effect for all its configuration entries.
   */
  | { readonly type: 'configApplied'; readonly entry: Entry<P> }

/** State machine state copied from another replica. It covers all committed entries up to (`index`, `term`). */
export interface RestoredState {
  readonly index: LogIndex
  readonly term: Term
  /** The configuration in force at `index`, since `configurationIndex`. */
  readonly configuration: Configuration
  readonly configurationIndex: LogIndex
}

export interface ProposedEntry<P = unknown> {
  readonly size: number
  readonly payload: P
}

/**
 * Requests entries that are no longer in memory. There is at most one request per purpose and peer at a time. The
 * answer is used only if the log has not changed in that range since the request (`termAtRequest`).
 */
export interface FetchRequest {
  readonly id: number
  readonly purpose: 'send' | 'apply'
  /** The peer to send to; NONE for `apply`. */
  readonly peer: ReplicaId
  readonly from: LogIndex
  /** End of the index range, exclusive. */
  readonly to: LogIndex
  readonly bytesMax: number
  readonly termAtRequest: Term
}

/** The immediate result of `step`. Only proposals, reads, transfers and messages can be refused. */
export type StepResult =
  | { readonly type: 'ok' }
  /** The proposal is in the leader's log, starting at `index` in `term`. It is neither durable nor committed yet. */
  | { readonly type: 'accepted'; readonly index: LogIndex; readonly term: Term }
  /** The input had no effect, so a retry is safe. */
  | { readonly type: 'dropped'; readonly reason: DropReason; readonly leader: ReplicaId; readonly message: string }

export type DropReason =
  | 'notLeader'
  | 'noLeader'
  | 'transferring'
  | 'uncommittedBytesMax'
  | 'removed'
  | 'invalidConfigChange'
  | 'configChangePending'
  | 'expectedIndex'
  | 'unknownPeer'
  | 'localMessage'
  | 'readQueueFull'

/**
 * The messages between the replicas of a group: the RPCs of the Raft paper as one-way messages, with pre-vote, conflict
 * hints in both directions, separate heartbeats, and forwarded reads. Each message has its sender, its receiver and the
 * sender's term (for `preVote` the term that the sender would campaign for).
 */
import type { Configuration } from './configuration.ts'
import type { Entry } from './entry.ts'
import type { LogIndex, ReplicaId, Term } from './ids.ts'

interface Envelope {
  readonly from: ReplicaId
  readonly to: ReplicaId
  readonly term: Term
}

/** Requests a vote (`vote`), or asks whether a vote would be granted (`preVote`). */
export interface VoteRequest extends Envelope {
  readonly type: 'preVote' | 'vote'
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  /**
   * Whether the campaign belongs to a leadership transfer. Then leases and check-quorum do not protect the current
   * leader.
   */
  readonly transfer: boolean
}

/** A granted pre-vote has the term of the request; every refusal has the term of the sender. */
export interface VoteResponse extends Envelope {
  readonly type: 'preVoteResponse' | 'voteResponse'
  readonly granted: boolean
  /** Sent with a grant if the candidate may lack entries of the voter's unreadable last write. It then needs every vote. */
  readonly conditional?: boolean
  /**
   * Sent with a refusal by a replica that is not a voter in its own configuration: the last entry that it knows to be
   * committed. A candidate with the same entry commits it as well, and with it the change that made the other replica a
   * non-voter. Otherwise the candidate could wait indefinitely for votes of replicas that have longer logs and must not
   * campaign themselves.
   */
  readonly committed?: { readonly index: LogIndex; readonly term: Term }
}

/** Entries after (prevIndex, prevTerm). `entries` is shared between messages and must not be changed. */
export interface AppendRequest<P = unknown> extends Envelope {
  readonly type: 'append'
  readonly prevIndex: LogIndex
  readonly prevTerm: Term
  readonly commit: LogIndex
  readonly entries: readonly Entry<P>[]
}

/**
 * If accepted, `index` is the last index known to match. If rejected, `index` is the refused prevIndex, and
 * (`hintIndex`, `hintTerm`) is the highest entry at which the logs may agree.
 */
export interface AppendResponse extends Envelope {
  readonly type: 'appendResponse'
  readonly index: LogIndex
  readonly rejected: boolean
  readonly hintIndex: LogIndex
  readonly hintTerm: Term
  /**
   * Sent with a refusal while the end of the log is uncertain: this log has lost entries that it had acknowledged, so
   * the match that the leader remembers is void.
   */
  readonly lostTail?: boolean
}

/**
 * A leader's heartbeat. `commit` is at most the receiver's match index. `context` identifies a ReadIndex round, or is
 * 0.
 */
export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat'
  readonly commit: LogIndex
  readonly context: number
}

export interface HeartbeatResponse extends Envelope {
  readonly type: 'heartbeatResponse'
  readonly context: number
  /** Whether the follower has lost acknowledged entries, so that the leader must reset its match index. */
  readonly lostTail?: boolean
}

/**
 * Describes a snapshot. The state itself is transferred outside the core; `payload` is the caller's reference to it.
 */
export interface SnapshotMeta<P = unknown> {
  readonly index: LogIndex
  readonly term: Term
  /** The configuration at `index`. */
  readonly configuration: Configuration
  /** Index at which `configuration` took effect. Default: `index`. */
  readonly configurationIndex?: LogIndex
  payload: P | null
}

export interface InstallSnapshot<P = unknown> extends Envelope {
  readonly type: 'snapshot'
  readonly snapshot: SnapshotMeta<P>
}

/** Tells the receiver to campaign now, because it was chosen as the next leader. */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow'
}

/** A follower requests a read index from its leader. The response has the same `context`. */
export interface ReadIndexRequest extends Envelope {
  readonly type: 'readIndex'
  readonly context: number
}

export interface ReadIndexResponse extends Envelope {
  readonly type: 'readIndexResponse'
  readonly index: LogIndex
  readonly context: number
}

/** A follower forwards a request for leadership transfer to its leader. */
export interface TransferRequest extends Envelope {
  readonly type: 'transferLeader'
  readonly target: ReplicaId
}

/** A follower forwards proposals to its leader, if `forwardProposals` is on. */
export interface ForwardedProposal<P = unknown> extends Envelope {
  readonly type: 'propose'
  readonly entries: readonly Pick<Entry<P>, 'kind' | 'size' | 'payload' | 'config'>[]
}

/**
 * From the storage of a replica to the replica itself: everything up to (`index`, `logTerm`) is durable, and the
 * snapshot, if there is one, is installed. `term` is the term in which the write was *submitted*. (`index`, `logTerm`)
 * from an older term are ignored even if they match, because the entries may have been replaced and restored since (the
 * ABA race).
 */
export interface StorageAppended<P = unknown> extends Envelope {
  readonly type: 'storageAppended'
  readonly index: LogIndex
  readonly logTerm: Term
  readonly snapshot?: SnapshotMeta<P>
}

/** From the state machine of a replica to the replica itself: these entries were applied. */
export interface StorageApplied<P = unknown> extends Envelope {
  readonly type: 'storageApplied'
  readonly entries: readonly Entry<P>[]
}

export type Message<P = unknown> =
  | VoteRequest
  | VoteResponse
  | AppendRequest<P>
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot<P>
  | TimeoutNow
  | ReadIndexRequest
  | ReadIndexResponse
  | TransferRequest
  | ForwardedProposal<P>
  | StorageAppended<P>
  | StorageApplied<P>

/** The status of a Raft group, for operators, tests and the caller. */
import type { Configuration } from './configuration.ts'
import type { HoleRange } from './entry.ts'
import type { LogIndex, ReplicaId, Term } from './ids.ts'
import type { Role } from './output.ts'

/** How a leader sends to a member: one message per round trip, pipelined, or nothing until a snapshot has arrived. */
export type ProgressState = 'probe' | 'replicate' | 'snapshot'

/** A leader's replication progress for one member, which may be the leader itself. */
export interface PeerStatus {
  readonly id: ReplicaId
  readonly match: LogIndex
  readonly next: LogIndex
  readonly state: ProgressState
  /** Whether only heartbeats are sent until the peer answers. */
  readonly paused: boolean
  readonly pendingSnapshot: LogIndex
  /** Whether the peer has responded since the last quorum check. Briefly false after every check. */
  readonly recentActive: boolean
  /**
   * Whether the peer has responded in this or the previous quorum check interval. Suits display and decisions that
   * tolerate staleness. `RaftGroup.status()` always sets it.
   */
  readonly reachable?: boolean
  readonly inflightMessages: number
  readonly inflightBytes: number
  readonly inflightFull: boolean
  readonly learner: boolean
}

export interface GroupStatus {
  readonly id: ReplicaId
  readonly role: Role
  readonly term: Term
  /** The candidate voted for in this term, or 0. */
  readonly vote: ReplicaId
  /** The current leader, or 0 if unknown. */
  readonly leader: ReplicaId
  readonly commit: LogIndex
  /** Index of the last entry handed to the state machine for applying. */
  readonly applying: LogIndex
  readonly applied: LogIndex
  /** The log has the entries (baseIndex, lastIndex]. */
  readonly baseIndex: LogIndex
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  /** Last entry that storage has acknowledged. */
  readonly durableIndex: LogIndex
  readonly configuration: Configuration
  readonly configurationIndex: LogIndex
  /**
   * True on a leader once no replica can ever need the vote of a removed member. Until then, a member that restarts may
   * have forgotten that the change is committed, and start with the previous configuration.
   */
  readonly configurationFinal: boolean
  /** Target of the leadership transfer in progress, or 0. */
  readonly leadTransferee: ReplicaId
  /** Bytes that this leader has accepted and not committed. */
  readonly uncommittedBytes: number
  readonly pendingReads: number
  readonly electionTicksElapsed: number
  readonly electionTimeoutTicks: number
  /** The entry up to which the log may have lost its end, as in the initial state. Absent once it is certain. */
  readonly uncertainUntil?: { readonly index: LogIndex; readonly term: Term; readonly isDoubt?: boolean }
  /** Whether the state machine has lost its state. Nothing is applied until the state is restored. */
  readonly stateMissing: boolean
  /** Whether the configuration in force may be in a hole of the log, so that this replica does not know it. */
  readonly hidesConfiguration: boolean
  /** Ranges of the log that storage cannot read, in order. */
  readonly holes: readonly HoleRange[]
  /** End of the read lease on the monotonic clock; absent without a lease. */
  readonly leaseUntilMs?: number
  /** All members, sorted by id, if this replica leads. Otherwise empty. */
  readonly peers: readonly PeerStatus[]
}

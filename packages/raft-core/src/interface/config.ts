/**
 * The settings of a group, and the state that it starts with. All limits have a name, a unit and a default
 * (`DEFAULTS`).
 */
import type { Configuration } from './configuration.ts'
import type { Entry, HoleRange, LogIndex, ReplicaId, Term } from './entry.ts'
import type { HardState } from './output.ts'
import type { TraceEvent } from './trace.ts'

export interface RaftConfig {
  readonly id: ReplicaId
  /**
   * Ticks without a message from a leader before an election. The actual timeout is random in [n, 2n − 1]. Default 10.
   */
  readonly electionTicks?: number
  /** Ticks between heartbeats. Default 1. */
  readonly heartbeatTicks?: number
  /** Default true. */
  readonly preVote?: boolean
  /** The leader steps down when it has not heard from a quorum for an election timeout. Default true. */
  readonly checkQuorum?: boolean
  /**
   * Lease reads need checkQuorum, and `nowMs` on ticks and messages. Default 'safe'; the input `leaseReads` enables
   * them later.
   */
  readonly readMode?: 'safe' | 'lease'
  /**
   * Duration of a lease. Must be shorter than the time in which the fastest clock of any voter counts `electionTicks` −
   * 1 ticks, because the first tick can follow a message at once. Default 0: no leases.
   */
  readonly leaseMs?: number
  readonly stepDownOnRemoval?: boolean
  readonly forwardProposals?: boolean
  readonly autoPromoteLearners?: boolean
  /**
   * After a change of configuration the leader appends an empty entry, so that the change soon becomes final (see
   * `GroupStatus.configurationFinal`). Needed where removed replicas are destroyed. Default false.
   */
  readonly finalizeChanges?: boolean
  /** False disables the validation of proposed configuration changes. Only for tests of the apply path. */
  readonly validateConfigChanges?: boolean
  /** A replica with a higher priority tends to campaign earlier. Default 0. */
  readonly priority?: number
  /** Size of the entries in one append message. A single larger entry is still sent. Default 1 MiB. */
  readonly messageBytesMax?: number
  /** Append messages in flight to one peer. Default 256. */
  readonly inflightMessagesMax?: number
  /** Payload bytes in flight to one peer. Default 16 MiB; 0: no limit. */
  readonly inflightBytesMax?: number
  /** Accepted but uncommitted bytes. Proposals above it are `dropped`. Default 64 MiB; 0: no limit. */
  readonly uncommittedBytesMax?: number
  /** Size of committed entries in apply tasks that are not applied yet. Default 16 MiB. */
  readonly applyingBytesMax?: number
  /**
   * Size of the durable entries that are kept in memory. Entries that are not durable are always kept. Default 4 MiB.
   */
  readonly cacheBytesMax?: number
  /** Whether applied entries stay in that cache for lagging followers. Otherwise the host fetches them. Default true. */
  readonly cacheApplied?: boolean
  /** Reads waiting for the first commit of the term. Default 1,024. */
  readonly pendingReadsMax?: number
  /** Size of the entries that the core creates itself, for byte limits. Default 0. */
  readonly ownEntryBytes?: number
  /** Called once per transition. Must not throw, and must not call the group. */
  readonly trace?: (event: TraceEvent) => void
}

/** A range of entries with the same term, from `first` to the next range. */
export interface TermRun {
  readonly first: LogIndex
  readonly term: Term
}

/** A range of unreadable entries that storage found at the start. */
export interface InitialHole extends HoleRange {
  /**
   * Whether all its entries have the term of the entry before them. Otherwise only the term of the last one is known.
   */
  readonly oneTerm: boolean
  /** Whether one of the entries may be a configuration that the core does not know from elsewhere. */
  readonly mayHoldConfiguration: boolean
}

/** The state in storage at the start. */
export interface InitialState<P = unknown> {
  readonly hardState: HardState
  /** The log has the entries (base.index, lastIndex]. */
  readonly base: { readonly index: LogIndex; readonly term: Term }
  readonly lastIndex: LogIndex
  /** Cover (base.index, lastIndex] in order; empty when the log is. */
  readonly terms: readonly TermRun[]
  /** The newest configuration at or below `hardState.commit`, and the index it took effect at. */
  readonly configuration: Configuration
  readonly configurationIndex: LogIndex
  /**
   * The configuration in force at `base.index`, if `configurationIndex` is above that. It becomes part of snapshots of
   * the base. Without it the core asks for a snapshot (see `Output.snapshotWanted`) until its log is compacted further.
   */
  readonly baseConfiguration?: Configuration
  /** The index at which `baseConfiguration` took effect. Default: `base.index`. */
  readonly baseConfigurationIndex?: LogIndex
  /** Last entry that the state machine has applied. Apply tasks start after it. Never above `hardState.commit`. */
  readonly applied: LogIndex
  /** Recent entries, contiguous up to lastIndex. May be empty; the core then fetches the entries that it needs. */
  readonly entries?: readonly Entry<P>[]
  /** Indexes of the configuration entries above `configurationIndex` in the log. */
  readonly unappliedConfigIndexes?: readonly LogIndex[]
  /**
   * Ranges that storage cannot read, in order and separate. Within a range of several terms, `terms` has the term of
   * the entry before it for all entries but the last one, whose term is right.
   */
  readonly holes?: readonly InitialHole[]
  /**
   * The replica neither votes nor campaigns until its durable log matches a leader of the current term at or above this
   * entry.
   */
  readonly uncertainUntil?: { readonly index: LogIndex; readonly term: Term }
  /**
   * Whether the state is missing. Until a `stateRestored` the replica votes and stores entries, but does not apply or
   * campaign.
   */
  readonly stateMissing?: boolean
  /**
   * Whether the replica is new, and all voters of its group are created with this same term and vote, so that no
   * election is needed; see initial-leader.ts. Only allowed once, in the process that created the replica: a leader
   * that has forgotten what it sent in a term must not lead that term again.
   */
  readonly electedAtCreation?: boolean
}

/** Returns a uniform random integer in [0, bound). This is the only randomness of the core. */
export type RandomInt = (bound: number) => number

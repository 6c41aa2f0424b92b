/**
 * The settings of a Raft group, and the state that it starts with. All limits have a name, a unit and a default
 * (`DEFAULTS`).
 */
import type { Configuration } from './configuration.ts'
import type { Entry, HoleRange } from './entry.ts'
import type { LogIndex, ReplicaId, Term } from './ids.ts'
import type { TraceEvent } from './trace.ts'

export interface RaftConfig {
  readonly id: ReplicaId
  /**
   * Ticks without a message from a leader before an election. The actual timeout is random in [n, 2n − 1]. Default 10.
   */
  readonly electionTicks?: number
  /** Ticks between heartbeats. Default 1. */
  readonly heartbeatTicks?: number
  /** Whether elections start with a pre-vote. Default true. */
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
   * 1 ticks, because the first tick can follow a message immediately. Default 0: no leases.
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
  /** Maximum size of the entries in one append message. A single larger entry is still sent. Default 1 MiB. */
  readonly messageBytesMax?: number
  /** Maximum append messages in flight to one peer. Default 256. */
  readonly inflightMessagesMax?: number
  /** Maximum payload bytes in flight to one peer, or 0 for no limit. Default 16 MiB. */
  readonly inflightBytesMax?: number
  /** Maximum uncommitted bytes, or 0 for no limit. Proposals above the limit are dropped. Default 64 MiB. */
  readonly uncommittedBytesMax?: number
  /** Maximum size of the entries in unfinished apply tasks. Default 16 MiB. */
  readonly applyingBytesMax?: number
  /**
   * Size of the durable entries that are kept in memory. Entries that are not durable are always kept. Default 4 MiB.
   */
  readonly cacheBytesMax?: number
  /**
   * Whether applied entries stay cached for lagging followers. Otherwise the caller fetches them from storage. Default
   * true.
   */
  readonly cacheApplied?: boolean
  /** Maximum number of pending linearizable reads. Default 1,024. */
  readonly pendingReadsMax?: number
  /** Size of the entries that the core creates itself, for byte limits. Default 0. */
  readonly ownEntryBytes?: number
  /** Trace callback, called once per state transition. Must not throw or call back into the Raft group. */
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
   * Whether all entries in the hole have the term of the entry before it. Otherwise only the last entry's term is
   * known.
   */
  readonly oneTerm: boolean
  /** Whether the hole may contain a configuration entry that the core does not know from elsewhere. */
  readonly mayHoldConfiguration: boolean
}

/** The persisted state that a replica starts from. */
export interface InitialState<P = unknown> {
  readonly hardState: HardState
  /** The log has the entries (base.index, lastIndex]. */
  readonly base: { readonly index: LogIndex; readonly term: Term }
  readonly lastIndex: LogIndex
  /** Term runs that cover (base.index, lastIndex] in order. Empty for an empty log. */
  readonly terms: readonly TermRun[]
  /** The newest configuration at or below `hardState.commit`, and the index it took effect at. */
  readonly configuration: Configuration
  readonly configurationIndex: LogIndex
  /**
   * The configuration in force at the log's base, if a newer one has taken effect. The core needs it to describe a
   * snapshot of the base. Otherwise it asks the caller for a snapshot (`Output.snapshotWanted`), until the base reaches
   * an index whose configuration it knows.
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
   * Ranges that storage cannot read, sorted and disjoint. If a range spans several terms, `terms` is correct only for
   * its last entry; the others are given the term of the entry before the range.
   */
  readonly holes?: readonly InitialHole[]
  /**
   * The replica neither votes nor campaigns until its durable log matches a leader of the current term at or above this
   * entry. With `isDoubt`, the entries may never have been acknowledged: the replica votes and campaigns, but a candidate
   * whose log ends earlier needs a majority of other votes, or the vote of every voter.
   */
  readonly uncertainUntil?: { readonly index: LogIndex; readonly term: Term; readonly isDoubt?: boolean }
  /**
   * Whether the state machine has lost its state. Until `stateRestored`, the replica votes and stores entries, but does
   * not apply or campaign.
   */
  readonly stateMissing?: boolean
  /**
   * Whether the replica is new, and all voters of its Raft group are created with this same term and vote, so that no
   * election is needed; see initial-leader.ts. Only allowed once, in the process that created the replica: a leader
   * that has forgotten what it sent in a term must not lead that term again.
   */
  readonly electedAtCreation?: boolean
}

/** Returns a uniform random integer in [0, bound). This is the only randomness of the core. */
export type RandomInt = (bound: number) => number

/**
 * Term and vote must be durable before any message that depends on them is sent. A new commit index alone needs no
 * sync.
 */
export interface HardState {
  readonly term: Term
  /** The candidate voted for in `term`, or NONE. */
  readonly vote: ReplicaId
  readonly commit: LogIndex
}

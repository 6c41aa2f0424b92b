/** One Raft group on this node, as the layers above see it. */

import type { GroupLog, SnapshotInfo, UnfitCause } from '@millrace/log-store'
import type { ConfigChangeStep, Configuration, DropReason, HoleRange, LogIndex, Role } from '@millrace/raft-core'
import type { Frame, FrameBody } from '@millrace/record'
import type { LostRange } from './lost-range.ts'

/** Maps a replica to its node. Raft configurations name replicas, while users name nodes. */
export interface ReplicaPlace {
  /** The replica's id in its Raft group. */
  readonly replica: number
  /** Id of the node on which the replica runs. */
  readonly node: number
  /** The node's peer address (`host:port`). Absent if peers learn it from another source. */
  readonly address?: string
}

/** A configuration with the nodes of its replicas. */
export interface GroupConfiguration extends Configuration {
  /** The node on which each replica runs. */
  readonly places: readonly ReplicaPlace[]
  /** The leader answers reads under a lease. Set when the Raft group is created, and never changed. Default false. */
  readonly leaseReads?: boolean
  /** The highest replica id that the Raft group ever used, if that replica is no longer a member. */
  readonly lastReplica?: number
}

/** Called exactly once with the outcome of a proposal, from the turn loop. */
export interface ProposalWaiter {
  /** Called when the proposal is committed and applied locally, with the state machine's result. */
  applied(frame: Frame, result: unknown): void
  /**
   * Called with `not_stored` if another entry was committed instead, or `unknown` if this node cannot determine the
   * outcome.
   */
  failed(outcome: 'not_stored' | 'unknown', reason: string): void
}

/** The log position of an accepted proposal, or why it was dropped. An accepted proposal is not committed yet. */
export type ProposeResult =
  | { readonly type: 'accepted'; readonly index: number; readonly term: number; readonly baseOffset: number }
  | {
      readonly type: 'dropped'
      readonly reason: DropReason | 'starting' | 'diskFull' | 'halted'
      readonly message: string
    }

/** A membership change as a single log entry. `GroupMembers` offers higher-level operations. */
export interface MemberChange {
  /** The steps of the membership change. Several steps use a joint configuration, which is left automatically. */
  readonly steps: readonly ConfigChangeStep[]
  /** The nodes of the replicas that this change adds. */
  readonly joining: readonly ReplicaPlace[]
  /** The change is refused unless the configuration of this index is still in force. */
  readonly expectedIndex?: number
}

/** The part of a replica's log that cannot be read from its disk, and the progress of its repair from other replicas. */
export interface GroupDamage {
  /** The unreadable ranges in ascending order. Empty once everything is repaired. */
  readonly holes: readonly HoleRange[]
  /** Total number of unreadable entries. */
  readonly entriesMissing: number
  /** Frames repaired since the Raft group was opened. */
  readonly framesRepaired: number
  /** The node that supplied the last repaired frame, or 0. */
  readonly lastSource: number
}

/** Repair status of a replica that could not rebuild its state machine from its own disk. */
export interface StateRepair {
  /**
   * Whether the state is still missing. Meanwhile the replica votes and stores entries, but does not apply, lead or
   * serve.
   */
  readonly missing: boolean
  /** The minimum applied index that a peer's state must have to be usable. Absent if no state is needed any more. */
  readonly least?: LogIndex
  /** Number of states restored from other replicas since the Raft group was opened. */
  readonly restored: number
  /** The node that supplied the last restored state, or 0. */
  readonly lastSource: number
}

/** Progress of a snapshot transfer, in bytes that the receiver has. */
export interface TransferProgress {
  /** The snapshot's log index. */
  readonly index: number
  /** Bytes of the snapshot's content that the receiver has so far. */
  readonly bytes: number
  /** Size of the snapshot's content in bytes. */
  readonly bytesTotal: number
}

/** A range of abandoned entries and their records. */
export interface GivenUp extends LostRange {
  /** Offset of the first abandoned record. */
  readonly firstOffset: number
  /** Why the entry cannot be applied. Absent if the entries are unreadable instead. */
  readonly reason?: string
  /** Set if the state machine's jobs are held afterwards. */
  readonly holds?: true
}

/** A committed entry that a replica cannot apply. The replica continues to vote and store entries. */
export interface ApplyFailure {
  /** Log index of the entry that cannot be applied. */
  readonly index: LogIndex
  /** Why the state machine cannot apply the entry. */
  readonly reason: string
  /** Whether a majority of replicas was consulted, and no running replica can apply the entry. */
  readonly isEverywhere: boolean
}

/** One replica's view of its Raft group. */
export interface GroupStatus {
  /** The Raft group's id. */
  readonly group: number
  /** This replica's id in the Raft group, which may differ from its node's id. */
  readonly replica: number
  /** This replica's role in the current term. */
  readonly role: Role
  /** This replica's current term. */
  readonly term: number
  /** The leader's node, or 0 if unknown. */
  readonly leaderNode: number
  /** Index of the last entry that this replica knows to be committed. */
  readonly commit: number
  /** Index of the last entry that the state machine has applied. */
  readonly applied: number
  /** Index of the last entry in this replica's log, which may be uncommitted. */
  readonly lastIndex: number
  /** The Raft group's members, as this replica knows them. */
  readonly configuration: GroupConfiguration
  /** Log index at which the current configuration took effect. */
  readonly configurationIndex: number
  /**
   * True on a leader once removed replicas will never be needed again, so that their files may be deleted. Until then,
   * a member that restarts may still need their votes.
   */
  readonly membersFinal: boolean
  /** Log damage and its repair. Absent if none was found since the Raft group was opened. */
  readonly damage?: GroupDamage
  /** Repair of the state machine. Absent if the replica could rebuild its state from its own disk. */
  readonly state?: StateRepair
  /** Why this replica has halted. Absent while it runs. */
  readonly halted?: string
  /** Set if the replica has halted, and must not run under its id again. */
  readonly unfit?: UnfitCause
  /** Set while the log may lack entries that the replica has acknowledged. */
  readonly hasLostEnd?: true
  /** Set while the replica's last write is in doubt, so that its vote may not count towards a majority. */
  readonly isInDoubt?: true
  /** Set if the replica was closed normally, so that `halted` does not indicate a failure. */
  readonly isClosed?: true
  /** Set while the state machine's jobs wait for an operator, after entries were abandoned. */
  readonly isHeld?: true
  /** Set while the replica is a learner whose copy waits for disk space. */
  readonly lacksSpace?: true
  /** The entry that blocks apply, if any. */
  readonly applyFailure?: ApplyFailure
  /** On the leader, the progress of each other replica, whose log matches up to the index `match`. Otherwise empty. */
  readonly followers: readonly {
    readonly node: number
    readonly replica: number
    /** Whether the follower is a non-voting learner. */
    readonly learner: boolean
    readonly match: number
    readonly state: 'probe' | 'replicate' | 'snapshot'
    readonly recentlyActive: boolean
    /** Set if the follower is behind, and has not advanced for ten seconds. */
    readonly isStalled?: true
    /** The snapshot being sent to this follower. */
    readonly snapshot?: TransferProgress
  }[]
  /** The snapshot that this replica is receiving. */
  readonly receiving?: TransferProgress
}

/**
 * Notified of the kind of change; the details are in `status()`. An `applyFailure` is also reported as `halted`. Called
 * from the turn loop, and must not throw.
 */
export type GroupObserver = (event: {
  readonly type: 'leader' | 'configuration' | 'losses' | 'halted' | 'closed'
}) => void

/** The node of a confirmed leader, and its term. */
export interface ConfirmedLeader {
  readonly node: number
  readonly term: number
}

/** @internal A leader that does not advance its commit index. */
export interface CommitHold {
  readonly term: number
  readonly index: number
  resume(): void
}

/** A running replica of a Raft group, from `RaftNode.open`. */
export interface GroupHandle {
  /** The Raft group's id. */
  readonly group: number
  /** This replica's log, which may end with uncommitted entries. */
  readonly log: GroupLog
  /**
   * Whether this replica accepts proposals: from applying the first entry of its term as leader until it steps down.
   */
  readonly leading: boolean
  /** The leader's node, or 0 if unknown. */
  readonly leaderNode: number
  /** This replica's current term. */
  readonly term: number
  /** Returns the replica's current role, log positions and configuration. */
  status(): GroupStatus
  /**
   * Proposes a frame, if this replica leads. Returns immediately; `waiter` receives the outcome. The frame is encoded
   * within the turn. The node takes ownership of `body.payload`, which must not be changed.
   *
   * @throws MillraceError RECORD_TOO_LARGE for a payload above 8 MiB
   */
  propose(body: FrameBody, waiter: ProposalWaiter): ProposeResult
  /**
   * Proposes a membership change, if this replica leads. Returns immediately; `waiter` is called when the change is
   * applied locally or has failed. The configuration may still be joint at that point.
   */
  proposeChange(change: MemberChange, waiter: ProposalWaiter): ProposeResult
  /**
   * An index that, once applied, makes a local read linearizable. A follower asks the leader. A leader that has not
   * committed an entry of its term yet answers once it has. Every caller waits for one election timeout at most.
   *
   * @throws MillraceError NO_LEADER, THROTTLED, PARTITION_HALTED, SHUTTING_DOWN
   */
  readIndex(): Promise<number>
  /**
   * Returns the leader, as confirmed by a majority after this call began. A follower queries the leader.
   *
   * @throws the same errors as {@link readIndex}
   */
  verifyLeader(): Promise<ConfirmedLeader>
  /**
   * Reads under the leader's lease, without a round trip. Linearizable as long as the nodes' monotonic clocks run at
   * the same rate within 20 %. The lease is checked before and after `read` runs.
   *
   * @param read synchronously reads the applied state; its result may be discarded
   * @throws MillraceError UNSUPPORTED if the Raft group was created without `leaseReads`, NOT_LEADER, NO_LEADER if
   * there is no valid lease (`readIndex` may still work), PARTITION_HALTED, SHUTTING_DOWN
   */
  leaseRead<T>(read: () => T): Promise<T>
  /**
   * Resolves when `index` is applied locally.
   *
   * @throws MillraceError PARTITION_HALTED or SHUTTING_DOWN if the replica stops first
   */
  waitApplied(index: number): Promise<void>
  /**
   * Starts a leadership transfer; observers are notified when it completes. Proposals are dropped meanwhile.
   *
   * @throws MillraceError NOT_LEADER, INVALID_ARGUMENT if `toNode` has no voter
   */
  transferLeadership(toNode: number): void
  /**
   * Takes a snapshot of the applied state, and trims the log behind it. Only for state machines with snapshots of kind
   * `applied`.
   *
   * @returns that snapshot, or a newer one
   * @throws Error if the state machine does not take snapshots, or the snapshot store's error, such as `ENOSPC`
   */
  takeSnapshot(): Promise<SnapshotInfo>
  /**
   * Trims this replica's log up to at most `index`. Keeps entries that are not applied or not covered by the newest
   * checkpoint, and those that a follower needs after a snapshot. The node does this automatically for state machines
   * with snapshots of kind `applied`.
   *
   * @returns the log's new base index
   * @throws LogError
   */
  trimLog(index: number): Promise<number>
  /**
   * Permanently abandons entries at an operator's request: a range that is damaged on every replica and applied by
   * none, or one entry that no replica can apply. Call it on the leader, whose apply they block. Every replica then
   * resets its producers, and reads of damaged entries still fail.
   *
   * @param without permanently lost nodes, which are not asked for the entries or a later state
   * @param accept false for a dry run, which only returns the range
   * @param includesApplied if apply is not blocked, selects the first damaged range that was already applied. Default
   * false; always true for a partition from feature level 21 on
   * @throws MillraceError NOT_LEADER; INVALID_ARGUMENT if there is nothing to abandon; REPLICA_BEHIND naming a node
   * that may still have the entries; LEADERSHIP_LOST if the outcome is unknown
   */
  giveUpDamage(without: readonly number[], accept: boolean, includesApplied?: boolean): Promise<GivenUp>
  /** @internal Stops advancing the commit index. Undefined unless this replica leads and has committed in its term. */
  holdCommit(): CommitHold | undefined
  /**
   * @internal Keeps the entries after an index from being trimmed for a minute, unless the disk is full.
   *
   * @param lease replaces the earlier call with the same number
   * @param after Infinity ends the lease
   */
  retainLog(lease: number, after: number): void
  /** Registers an observer of the replica's events, and returns a function that removes it. */
  observe(observer: GroupObserver): () => void
}

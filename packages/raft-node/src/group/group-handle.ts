/** One Raft group on this node, as the layers above see it. */

import type { GroupLog, SnapshotInfo } from '@millrace/log-store'
import type { ConfigChangeStep, Configuration, DropReason, HoleRange, LogIndex, Role } from '@millrace/raft-core'
import type { Frame, FrameBody } from '@millrace/record'
import type { LostRange } from './lost-range.ts'

/** The node of a replica: the Raft configuration names replicas, users name nodes. */
export interface ReplicaPlace {
  readonly replica: number
  readonly node: number
  /** Address of the node for its peers (`host:port`); absent where they have it from another source. */
  readonly address?: string
}

/** A configuration with the nodes of its replicas. */
export interface GroupConfiguration extends Configuration {
  readonly places: readonly ReplicaPlace[]
  /** The leader answers reads under a lease. Set when the group is created, and never changed. Default false. */
  readonly leaseReads?: boolean
  /** The highest replica id that the group ever had, where that is not a present member. */
  readonly lastReplica?: number
}

/** Called exactly once with the outcome of a proposal, from the turn loop. */
export interface ProposalWaiter {
  /** Committed and applied here. `result` is what the state machine returned for the frame. */
  applied(frame: Frame, result: unknown): void
  /** `not_stored`: another entry was committed in its place. `unknown`: this node can no longer tell. */
  failed(outcome: 'not_stored' | 'unknown', reason: string): void
}

export type ProposeResult =
  | { readonly type: 'accepted'; readonly index: number; readonly term: number; readonly baseOffset: number }
  | {
      readonly type: 'dropped'
      readonly reason: DropReason | 'starting' | 'diskFull' | 'halted'
      readonly message: string
    }

/** A change of a group's members, as one entry of the log; `GroupMembers` offers the changes that users ask for. */
export interface MemberChange {
  /** More than one change of voters takes effect by way of a joint configuration, which is left automatically. */
  readonly steps: readonly ConfigChangeStep[]
  /** The nodes of the replicas that the steps add. */
  readonly joining: readonly ReplicaPlace[]
  /** The change is refused unless the configuration of this index is still in force. */
  readonly expectedIndex?: number
}

/** The part of a replica's log that cannot be read from its disk, and the progress of its repair from other replicas. */
export interface GroupDamage {
  /** Rising; empty: everything is repaired. */
  readonly holes: readonly HoleRange[]
  /** In all holes together. */
  readonly entriesMissing: number
  /** Since the group was opened. */
  readonly framesRepaired: number
  /** Node that the last of them came from; 0: none yet. */
  readonly lastSource: number
}

/** The state of a replica that could not be made from its own disk. */
export interface StateRepair {
  /** There is no state: the replica votes and stores, and neither applies, leads nor serves. */
  readonly missing: boolean
  /** Index that a state has to hold to be of use; absent where none is needed any more. */
  readonly least?: LogIndex
  /** States taken from other replicas since the group was opened. */
  readonly restored: number
  /** Node that the last of them came from; 0: none yet. */
  readonly lastSource: number
}

/** How far a transfer is: content that its receiver has. */
export interface TransferProgress {
  /** Of the snapshot. */
  readonly index: number
  readonly bytes: number
  readonly bytesTotal: number
}

/** Entries that are given up, with the records in them. */
export interface GivenUp extends LostRange {
  /** Offset of the first record in them. */
  readonly firstOffset: number
  /** Why the entry cannot be applied. Absent: the entries cannot be read. */
  readonly reason?: string
}

/** A committed entry that a replica cannot apply. The replica goes on voting and storing. */
export interface ApplyFailure {
  readonly index: LogIndex
  readonly reason: string
  /** A majority of the replicas was asked, and none that runs can go on. */
  readonly isEverywhere: boolean
}

export interface GroupStatus {
  readonly group: number
  readonly replica: number
  readonly role: Role
  readonly term: number
  /** Node of the leader; 0: none known. */
  readonly leaderNode: number
  readonly commit: number
  readonly applied: number
  readonly lastIndex: number
  readonly configuration: GroupConfiguration
  /** Index of the entry since which it is in force. */
  readonly configurationIndex: number
  /**
   * On a leader: replicas that are no members now are never needed again, and their files may be deleted. Before that, a
   * member that restarts may still count on their votes.
   */
  readonly membersFinal: boolean
  /** Absent where no damage has been found since the group was opened. */
  readonly damage?: GroupDamage
  /** Absent where its state could be made from its own disk. */
  readonly state?: StateRepair
  /** Why this replica no longer takes part; absent while it does. */
  readonly halted?: string
  /** It has ended in good order, and `halted` names no failure. Absent otherwise. */
  readonly isClosed?: true
  /** Absent while entries are applied. */
  readonly applyFailure?: ApplyFailure
  readonly followers: readonly {
    readonly node: number
    readonly replica: number
    /** It has no vote. */
    readonly learner: boolean
    readonly match: number
    readonly state: 'probe' | 'replicate' | 'snapshot'
    readonly recentlyActive: boolean
    /** The snapshot that is on its way to it. */
    readonly snapshot?: TransferProgress
  }[]
  /** The snapshot that is on its way here. */
  readonly receiving?: TransferProgress
}

/**
 * What changed; observers read the rest from `status()`. `halted` is also for an `applyFailure`. Called from the turn loop,
 * must not throw.
 */
export type GroupObserver = (event: { readonly type: 'leader' | 'configuration' | 'halted' | 'closed' }) => void

export interface ConfirmedLeader {
  readonly node: number
  readonly term: number
}

export interface GroupHandle {
  readonly group: number
  readonly log: GroupLog
  /** This replica accepts proposals: from when the first entry of its term as a leader is applied until it steps down. */
  readonly leading: boolean
  readonly leaderNode: number
  readonly term: number
  status(): GroupStatus
  /**
   * Appends a frame to the group's log, if this replica leads. The answer is immediate; `waiter` is given the outcome. The
   * frame is sealed within the turn. `body.payload` belongs to the node from now on and must not be changed.
   *
   * @throws MillraceError RECORD_TOO_LARGE for a payload above 8 MiB
   */
  propose(body: FrameBody, waiter: ProposalWaiter): ProposeResult
  /**
   * Proposes a change of members, if this replica leads. The answer is immediate; `waiter` is called when the change is
   * committed and in force here, or has failed. A joint configuration may have to be left then.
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
   * Who leads, confirmed by a majority after this was called. A follower asks the leader.
   *
   * @throws as {@link readIndex}
   */
  verifyLeader(): Promise<ConfirmedLeader>
  /**
   * Reads under the leader's lease, without a round of messages: linearizable as long as the monotonic clocks of the
   * nodes run at the same rate within 20 %. The lease is checked before `read` runs and after it.
   *
   * @param read reads what is applied, synchronously; its result may be thrown away
   * @throws MillraceError UNSUPPORTED where the group was created without `leaseReads`, NOT_LEADER, NO_LEADER where there is no
   *   lease now (then `readIndex` may still help), PARTITION_HALTED, SHUTTING_DOWN
   */
  leaseRead<T>(read: () => T): Promise<T>
  /**
   * Resolves when `index` is applied here.
   *
   * @throws MillraceError PARTITION_HALTED, SHUTTING_DOWN when the group no longer takes part
   */
  waitApplied(index: number): Promise<void>
  /**
   * Starts to hand leadership over; observers are called when it has happened. Proposals are dropped meanwhile.
   *
   * @throws MillraceError NOT_LEADER, INVALID_ARGUMENT where no voter lives on that node
   */
  transferLeadership(toNode: number): void
  /**
   * Takes a snapshot of everything that is applied here, and trims the log behind it. For state machines whose snapshots
   * are of kind `applied`.
   *
   * @returns it, or a newer one
   * @throws Error where the state machine takes none; what the snapshot store throws, `ENOSPC` among it
   */
  takeSnapshot(): Promise<SnapshotInfo>
  /**
   * Drops entries up to `index` from this replica's log, or fewer: none that the newest checkpoint does not cover, and
   * none that a follower needs after a snapshot. For state machines whose snapshots are of kind `applied` the node does this
   * automatically.
   *
   * @returns index of the log's base afterwards
   * @throws LogError
   */
  trimLog(index: number): Promise<number>
  /**
   * Gives up entries for good, on the order of an operator: they are damaged on every replica and applied by none, or it is
   * one entry that no replica can apply. Works on the leader, where apply waits for them. Every replica then forgets its
   * producers, and reads of damaged entries stay refused.
   *
   * @param without nodes that are gone for good: they are not asked whether they have the entries, or a state past them
   * @param accept false: only returns what would be given up
   * @param includesApplied if apply waits for nothing, takes the first damaged range that it has passed. Default false
   * @throws MillraceError NOT_LEADER; INVALID_ARGUMENT where there is nothing to give up; REPLICA_BEHIND naming a node that may
   *   still help; LEADERSHIP_LOST where the outcome is not known
   */
  giveUpDamage(without: readonly number[], accept: boolean, includesApplied?: boolean): Promise<GivenUp>
  observe(observer: GroupObserver): () => void
}

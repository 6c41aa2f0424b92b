/**
 * The complete state of a replica; the other files in this folder are functions over it. This class only has data and
 * simple operations. Role, term and vote are changed in roles.ts and election.ts.
 */
import type { HardState, InitialState, RandomInt } from '../interface/config.ts'
import type { Configuration } from '../interface/configuration.ts'
import type { Entry } from '../interface/entry.ts'
import { type LogIndex, NONE, type ReplicaId, type Term } from '../interface/ids.ts'
import type { FetchRequest, RestoredState } from '../interface/input.ts'
import type { Message, SnapshotMeta } from '../interface/message.ts'
import type { ReadState, Role, SoftState } from '../interface/output.ts'
import type { Settings } from '../interface/settings.ts'
import type { TraceEvent } from '../interface/trace.ts'
import { ApplyCursor } from '../log/apply-cursor.ts'
import { RaftLog } from '../log/raft-log.ts'
import { UncommittedTail } from '../log/uncommitted-tail.ts'
import { ConfigurationHistory } from '../membership/configuration-history.ts'
import { Lease } from '../quorum/lease.ts'
import { ReadQueue } from '../quorum/read-queue.ts'
import { Tracker } from '../quorum/tracker.ts'

type AfterAppend = 'appendResponse' | 'voteResponse' | 'preVoteResponse'

/** A message without its sender, and optionally without its term. */
type Draft<M> = M extends { readonly from: ReplicaId } ? Omit<M, 'from' | 'term'> & { readonly term?: Term } : never

export class GroupState<P> {
  readonly settings: Settings
  readonly id: ReplicaId
  readonly log: RaftLog<P>
  readonly apply: ApplyCursor
  readonly tracker: Tracker
  readonly reads: ReadQueue
  readonly lease: Lease
  readonly uncommitted: UncommittedTail
  readonly history: ConfigurationHistory

  term: Term
  vote: ReplicaId
  role: Role = 'follower'
  leader: ReplicaId = NONE

  /** Ticks since the last message from a leader; on a leader, since the last check of the quorum. */
  electionElapsed = 0
  heartbeatElapsed = 0
  /** The random election timeout in ticks. A replica that waits for its initial leader waits longer. */
  electionTimeout = 0

  /**
   * Whether this replica is a new Raft group's initial leader and has not committed yet. Its peers may not have
   * started.
   */
  awaitsFirstCommit = false
  /** Whether this replica has not heard from the Raft group's initial leader yet, which may not have started. */
  awaitsInitialLeader = false
  /** Whether this leader must not advance its commit index for now. */
  isCommitHeld = false

  /** The target of the running leadership transfer. */
  transferee: ReplicaId = NONE
  /** This leader accepts no configuration change until it has applied this entry. */
  pendingConfigIndex: LogIndex = 0
  /**
   * Index of the first entry that this leader appended under the current configuration. A replica that stores this
   * entry also stores a commit index that covers the configuration.
   */
  finalizingIndex: LogIndex = 0
  /**
   * Whether leaders answer reads under a lease. Then evidence that a leader is gone must not lead to an earlier
   * election.
   */
  leaseReads: boolean
  /** Ticks in which this replica refuses votes after a restart, because an earlier lease may still be valid. */
  voteEmbargoTicks = 0
  /** The latest reading of the caller's monotonic clock; undefined if the caller provides none. */
  nowMs: number | undefined

  /** Set if the log may have lost acknowledged entries. See {@link InitialState.uncertainUntil}. */
  uncertainUntil: InitialState['uncertainUntil']
  /** Whether the state machine has lost its state. See {@link InitialState.stateMissing}. */
  stateMissing: boolean
  /** State restored from another replica, at an index that the apply cursor has not reached yet. */
  restored: RestoredState | undefined
  /** The log is known to match that of the current term's leader up to this index. */
  leaderMatch: LogIndex = 0

  /** The newest snapshot that the caller has offered for sending to followers. */
  offeredSnapshot: SnapshotMeta<P> | undefined
  snapshotWanted = false

  messages: Message<P>[] = []
  /** Messages held back until all preceding log and hard state writes are durable. */
  afterAppend: Message<P>[] = []
  fetches: FetchRequest[] = []
  readStates: ReadState[] = []
  /** Fetched committed entries for the next output. */
  fetchedForApply: { readonly from: LogIndex; readonly entries: readonly Entry<P>[] } | undefined
  /** Id of the outstanding fetch of entries to apply, or 0 if there is none. */
  applyFetch = 0
  /** Whether the fetch for apply has failed, or its entries did not match. It is repeated with the next tick. */
  applyRetryDue = false
  lastFetchId = 0

  /** Hard and soft state in the last output. */
  lastHard: HardState
  lastSoft: SoftState
  readonly #randomInt: RandomInt

  constructor(settings: Settings, initial: InitialState<P>, randomInt: RandomInt) {
    this.settings = settings
    this.id = settings.id
    this.#randomInt = randomInt
    this.term = initial.hardState.term
    this.vote = initial.hardState.vote
    this.log = new RaftLog<P>({
      base: initial.base,
      lastIndex: initial.lastIndex,
      terms: initial.terms,
      commit: initial.hardState.commit,
      entries: initial.entries ?? [],
      configIndexes: initial.unappliedConfigIndexes ?? [],
      cacheBytesMax: settings.cacheBytesMax,
      holes: initial.holes ?? [],
    })
    this.apply = new ApplyCursor(Math.max(initial.applied, initial.base.index), settings.applyingBytesMax)
    this.tracker = new Tracker(initial.configuration, initial.lastIndex, settings)
    this.history = new ConfigurationHistory(initial)
    this.reads = new ReadQueue(settings.pendingReadsMax)
    this.lease = new Lease(settings.leaseMs)
    this.uncommitted = new UncommittedTail(settings.uncommittedBytesMax)
    this.uncertainUntil = initial.uncertainUntil
    this.stateMissing = initial.stateMissing ?? false
    this.leaseReads = settings.readMode === 'lease'
    if (this.leaseReads && this.term > 0) this.voteEmbargoTicks = settings.electionTicks
    this.lastHard = this.hardState()
    this.lastSoft = { role: this.role, leader: this.leader }
    this.drawElectionTimeout()
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.commit }
  }

  get configuration(): Configuration {
    return this.tracker.configuration
  }

  /**
   * Sets a random timeout in [electionTicks, 2 × electionTicks − 1]. With a priority, it is the lowest or highest of
   * several draws.
   */
  drawElectionTimeout(): void {
    const { electionTicks, priority } = this.settings
    let drawn = this.#randomInt(electionTicks)
    for (let i = Math.min(8, Math.abs(priority)); i > 0; i--) {
      const again = this.#randomInt(electionTicks)
      drawn = priority > 0 ? Math.min(drawn, again) : Math.max(drawn, again)
    }
    this.electionTimeout = electionTicks + drawn
  }

  /**
   * Queues a message. Responses that depend on stored state are sent once that state is durable, all others
   * immediately. The term defaults to this replica's.
   */
  send(draft: Draft<Message<P>>): void {
    const message = { ...draft, from: this.id, term: draft.term ?? this.term } as Message<P>
    if (isAfterAppend(message.type)) this.afterAppend.push(message)
    else this.messages.push(message)
  }

  trace(event: TraceEvent): void {
    this.settings.trace?.(event)
  }
}

function isAfterAppend(type: Message['type']): type is AfterAppend {
  return type === 'appendResponse' || type === 'voteResponse' || type === 'preVoteResponse'
}

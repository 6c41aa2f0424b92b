/**
 * Feeds a replica's inbox to its Raft core, and executes the core's output.
 *
 * Invariant: entries are encoded as frames before they are sent or written, and everything that a response acknowledges
 * is durable, because responses are released by the write that they depend on.
 */
import {
  type Heartbeat,
  type Input,
  type LogIndex,
  type Message,
  type Output,
  type RaftConfig,
  RaftGroup,
  type ReplicaId,
  type StepResult,
  type Term,
} from '@millrace/raft-core'
import { type Frame, FrameKind, frameBytes, framePayload } from '@millrace/record'
import { leaseMsOf } from '../base/lease-duration.ts'
import { electionTicksOf } from '../base/timing.ts'
import { type GroupOpening, trimmedTo } from '../consensus/group-opening.ts'
import type { LogTail } from '../consensus/log-tail.ts'
import { Quiescence } from '../consensus/quiescence.ts'
import { StalledFollowers } from '../consensus/stalled-followers.ts'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import { type EntryPayload, entriesOfFrames } from '../group/entry-frame.ts'
import { UnfitError } from '../group/unfit-error.ts'
import { ForkWatch } from './fork-watch.ts'
import type { GroupReplica } from './group-replica.ts'
import { GroupStorage, type Responses } from './group-storage.ts'

/** Maximum core outputs processed consecutively. Each can cause another, through the replica's messages to itself. */
const OUTPUTS_IN_A_ROW_MAX = 32
/** The size of an empty entry, for the core's byte limits. */
const OWN_ENTRY_BYTES = frameBytes(0)

/**
 * Bytes of durable, unapplied entries that each Raft core keeps. Others come from the log's cache, which has one budget
 * for all groups.
 */
const CORE_CACHE_BYTES_MAX = 256 * 1024

/**
 * The log is checked for a trim once in this many turns with ticks. Trims are rare, and the Raft core need not learn of
 * them promptly.
 */
const TRIM_CHECK_TURNS = 8

export class GroupStepper {
  readonly quiescence: Quiescence
  readonly forks: ForkWatch
  readonly stalled: StalledFollowers = new StalledFollowers(() => this.#core.status())
  readonly #replica: GroupReplica
  readonly #core: RaftGroup<EntryPayload>
  readonly #tail: LogTail
  readonly #storage: GroupStorage
  #turnsWithTicks = 0

  constructor(replica: GroupReplica, opening: GroupOpening) {
    const { services, group, replicaId, places } = replica
    this.#replica = replica
    this.#tail = opening.tail
    this.forks = new ForkWatch(replica, opening.tail)
    const config: RaftConfig = {
      id: replicaId,
      electionTicks: electionTicksOf(services.timing),
      heartbeatTicks: 1,
      stepDownOnRemoval: true,
      finalizeChanges: true,
      ownEntryBytes: OWN_ENTRY_BYTES,
      cacheBytesMax: CORE_CACHE_BYTES_MAX,
      cacheApplied: false,
      trace: event => {
        if (event.type === 'certain') this.#storage.certain()
        else if (event.type === 'entryMissed') replica.repair.missed()
      },
      readMode: opening.configuration.leaseReads === true ? 'lease' : 'safe',
      leaseMs: leaseMsOf(services.timing),
    }
    this.#core =
      services.createCore?.(group, config, opening.initial, services.randomInt) ??
      new RaftGroup(config, opening.initial, services.randomInt)
    const subject = {
      group,
      replica: replicaId,
      status: () => this.#core.status(),
      step: (input: Input<never>) => this.#core.step(input),
      nodeOf: (id: number) => places.nodeOf(id),
      isConnected: services.isConnected,
      mayQuiesce: () => replica.mayQuiesce,
      setQuiescent: (quiescent: boolean) => replica.setTicking(!quiescent),
    }
    this.quiescence = new Quiescence(subject, services.quiet)
    const isLearner = (id: ReplicaId): boolean => this.#core.status().configuration.learners.includes(id)
    this.#storage = new GroupStorage(replica, opening, isLearner)
  }

  /** Whether this replica has no log write in flight. */
  get idle(): boolean {
    return this.#storage.idle
  }

  /**
   * Whether an election may still be waiting for votes to be persisted. It must not time out, because the next would
   * wait as long.
   */
  get awaitsVotes(): boolean {
    return this.#storage.awaitsVotes
  }

  get hasOutput(): boolean {
    return this.#core.hasOutput()
  }

  /** The last commit index that the core has output for storage. */
  get commit(): LogIndex {
    return this.#storage.commit
  }

  /**
   * The index up to which the stored entries are committed. It can trail the commit index, because a pending write or
   * snapshot may be about to replace stored entries.
   */
  get storedCommit(): LogIndex {
    return this.#storage.storedCommit
  }

  /** Offset after the last record of the log, including those that are not durable yet. */
  get nextOffset(): number {
    return this.#tail.nextOffset
  }

  /** Whether this leader's lease is valid right now. */
  holdsLease(): boolean {
    return this.#core.leaseValid(this.#replica.services.leaseClock.nowMs())
  }

  status(): ReturnType<RaftGroup['status']> {
    return this.#core.status()
  }

  step(input: Input<EntryPayload>): StepResult {
    this.quiescence.wake()
    return this.#core.step(input)
  }

  /**
   * Steps all queued input.
   * @returns the number of ticks dequeued
   */
  stepInbox(): number {
    const { inbox, services } = this.#replica
    for (const responses of inbox.takeReleased()) this.deliver(responses)
    const ticks = inbox.takeTicks()
    if (ticks > 0 && this.quiescence.isQuiescent) this.quiescence.wake()
    const nowMs = ticks > 0 ? services.leaseClock.nowMs() : 0
    const { gate, leaderless, election } = this.#replica
    const timePasses = ticks > 0 && gate.isOpen && !(leaderless && (this.awaitsVotes || election.isHeld))
    for (let i = 0; timePasses && i < ticks; i++) this.#core.step({ type: 'tick', nowMs })
    for (const input of inbox.takeInputs()) this.step(input)
    for (const message of inbox.takeMessages()) this.#stepMessage(message as Message<EntryPayload>)
    if (ticks > 0) this.#ticked()
    return ticks
  }

  #ticked(): void {
    const { leadership, services } = this.#replica
    if (leadership.role === 'leader') this.stalled.ticked(services.clock.monotonicMs())
    this.quiescence.ticked()
    this.#turnsWithTicks += 1
    if (this.#turnsWithTicks % TRIM_CHECK_TURNS === 0) this.#noticeTrim()
  }

  /** Informs the core of a trim in the log store, once the core considers the log durable up to there. */
  #noticeTrim(): void {
    const { base } = this.#replica.storedLog
    if (base.index <= this.#storage.baseIndex || base.index > this.#core.status().durableIndex) return
    this.#storage.baseIndex = base.index
    this.#core.step(trimmedTo(base))
  }

  /** Executes the core's outputs until none is left or the per-turn limit is reached. */
  drain(): void {
    for (let i = 0; this.#core.hasOutput(); i++) {
      if (i === OUTPUTS_IN_A_ROW_MAX) {
        this.#replica.requestTurn()
        return
      }
      this.#carryOut(this.#core.takeOutput())
    }
  }

  /** Handles repaired entries: updates the log tail's chains immediately, and informs the core in the next turn. */
  filled(frames: readonly Frame[], prevTerm: Term): void {
    const { inbox, places } = this.#replica
    this.#tail.fill(frames)
    const terms: { first: LogIndex; term: Term }[] = []
    const changes = frames.filter(({ header }) => header.kind === FrameKind.configuration)
    for (const { header } of frames) {
      if (terms.at(-1)?.term !== header.term) terms.push({ first: header.index, term: header.term })
    }
    for (const frame of changes) places.learn(decodeGroupConfiguration(framePayload(frame)))
    const [first, last] = [frames[0]!.header.index, frames.at(-1)!.header.index]
    inbox.input({ type: 'holeFilled', first, last, terms, prevTerm, configurations: entriesOfFrames(changes) })
  }

  /** Delivers the Raft responses of a completed task: to the local core directly, and to peers over the network. */
  deliver(responses: Responses): void {
    for (const message of responses) {
      if (message.to === this.#replica.replicaId) this.#core.step({ type: 'message', message })
      else this.#post(message)
    }
  }

  #stepMessage(message: Message<EntryPayload>): void {
    const { services, places, group } = this.#replica
    if (message.type === 'appendResponse' && !message.rejected) {
      services.disks.stored(places.nodeOf(message.from), group, message.index)
    }
    if (message.type === 'preVoteResponse' && this.#replica.election.keeps(message)) return
    if ((message.type === 'append' || message.type === 'heartbeat') && !this.#accepts(message)) return
    this.quiescence.beforeStep(message)
    if (message.type !== 'append' || message.entries.length === 0) {
      this.#core.step({ type: 'message', message })
      this.quiescence.afterStep(message)
      return
    }
    this.#core.step({ type: 'message', message })
    // Process accepted entries now, because the next append's chain is verified against them.
    this.drain()
  }

  /** @throws UnfitError */
  #accepts(message: Extract<Message<EntryPayload>, { type: 'append' | 'heartbeat' }>): boolean {
    if (message.type === 'append') {
      const fault = this.#tail.check(message.prevIndex, message.entries)
      if (fault === undefined) return this.forks.fits(message)
      this.#replica.report('error', `dropped an append of replica ${message.from}: ${fault}`)
      return false
    }
    if (message.commit > this.#tail.lastIndex) this.#assertAcknowledged(message)
    return this.forks.fits(message)
  }

  /** A heartbeat commits only entries that this replica has acknowledged. @throws UnfitError if it lacks them unawares */
  #assertAcknowledged({ term, commit }: Heartbeat): void {
    const { term: ownTerm, lastIndex, uncertainUntil } = this.#core.status()
    if (term < ownTerm || commit <= lastIndex || uncertainUntil !== undefined) return
    throw new UnfitError(
      'lostEntries',
      `commit index ${commit} is beyond the end of the log at ${lastIndex}: entries were lost`,
    )
  }

  #carryOut(output: Output<EntryPayload>): void {
    const { applier, reads, snapshots } = this.#replica
    const ready = output.append === undefined ? [] : this.#storage.store(output.append)
    this.#replica.leadershipChanged(output.soft, this.#storage.term)
    for (const message of output.messages) this.#post(message)
    if (output.apply !== undefined) applier.add(output.apply)
    for (const request of output.fetch) this.#storage.fetch(request)
    for (const read of output.reads) reads.answered(read)
    if (output.snapshotWanted === true) snapshots.wanted()
    this.deliver(ready)
  }

  #post(message: Message<EntryPayload>): void {
    const { group, services, places, inbox, snapshots } = this.#replica
    const node = places.nodeOf(message.to)
    if (message.type === 'snapshot' && node !== 0) {
      snapshots.send(message)
    } else if (node === 0) {
      if (message.type === 'snapshot') inbox.input({ type: 'snapshotStatus', peer: message.to, status: 'failed' })
      this.#replica.reportOnce('warn', `replica ${message.to} has no known node: its messages are dropped`)
    } else {
      // Outgoing entries are already frames: they were encoded when their append task was stored.
      const quiet = this.quiescence.markFor(message)
      // Time only appends sent during a local write. Older entries may be resends that the peer has already stored.
      const isNew = message.type === 'append' && message.entries.length > 0 && !this.#storage.idle
      if (isNew) services.disks.sent(node, group, message.entries.at(-1)!.index)
      const outgoing = this.forks.outgoing(message as Message<Frame>)
      if (outgoing === undefined) return
      if (message.type === 'vote' || message.type === 'preVote')
        services.post(node, { ...outgoing, voters: this.#replica.configuration.voters.length })
      else services.post(node, quiet === undefined ? outgoing : { ...outgoing, quiet })
    }
  }
}

/**
 * One replica of one Raft group. It constructs its components and passes itself to each, so that they call each other
 * directly. Events that concern several components (a new leader, a new configuration, shutdown) are handled here.
 *
 * Input waits in the inbox for the next turn. Proposals are accepted or refused immediately, but also take effect in
 * the next turn. A failure of the core permanently halts only this replica. So does a failure of the state machine,
 * unless it supports skipping entries (apply-halt.ts).
 */
import type { GroupLog, RecoveredLog, UnfitCause } from '@millrace/log-store'
import { type LogIndex, NONE, type ReplicaId, type SoftState, type StepResult, type Term } from '@millrace/raft-core'
import { type Frame, type FrameBody, FrameKind, framePayload, MillraceError } from '@millrace/record'
import type { NodeEvent } from '../base/node-event.ts'
import { Observers } from '../base/observers.ts'
import { ReportOnce } from '../base/report-once.ts'
import { GroupApplier } from '../consensus/group-applier.ts'
import type { GroupOpening } from '../consensus/group-opening.ts'
import type { GroupCredit } from '../consensus/inbound-credit.ts'
import { Leadership } from '../consensus/leadership.ts'
import { ReadRequests } from '../consensus/read-requests.ts'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import type { GroupConfiguration, GroupObserver, ReplicaPlace } from '../group/group-handle.ts'
import { losesVote } from '../group/loses-vote.ts'
import { haltedError } from '../group/proposal-refusals.ts'
import { ReplicaPlacements } from '../group/replica-placements.ts'
import type { EntryContent, StateMachine } from '../group/state-machine.ts'
import { UnfitError } from '../group/unfit-error.ts'
import type { GroupMessage } from '../peers/transport.ts'
import { ApplyHalt } from './apply-halt.ts'
import { Failover } from './failover.ts'
import { GroupInbox } from './group-inbox.ts'
import { GroupProposals } from './group-proposals.ts'
import { GroupSnapshots } from './group-snapshots.ts'
import { GroupStepper } from './group-stepper.ts'
import { HoleRepair } from './hole-repair.ts'
import type { HostServices } from './host-services.ts'
import { LimitedElection } from './limited-election.ts'
import { RepairedLog } from './repaired-log.ts'
import { ReplicaSpace } from './replica-space.ts'
import { StateRecovery } from './state-recovery.ts'
import type { TurnLoop } from './turn-loop.ts'
import { WitnessGate } from './witness-gate.ts'

export interface GroupReplicaOptions {
  readonly services: HostServices
  readonly turns: TurnLoop
  /** The replicas that get ticks: all that are not quiescent. */
  readonly ticking: Set<GroupReplica>
  readonly log: GroupLog
  readonly machine: StateMachine
  readonly opening: GroupOpening
}

export class GroupReplica {
  readonly group: number
  readonly replicaId: ReplicaId
  readonly services: HostServices
  /** The raw log, whose reads of damaged entries fail immediately. */
  readonly storedLog: GroupLog
  /** The log, wrapped so that reads of damaged entries wait for their repair. */
  readonly log: GroupLog
  readonly places: ReplicaPlacements
  readonly credit: GroupCredit
  readonly inbox: GroupInbox
  readonly stepper: GroupStepper
  readonly leadership: Leadership
  readonly proposals: GroupProposals
  readonly reads: ReadRequests
  readonly applier: GroupApplier
  readonly applyHalt: ApplyHalt = new ApplyHalt(this)
  readonly repair: HoleRepair
  readonly snapshots: GroupSnapshots
  readonly state: StateRecovery
  readonly failover: Failover
  readonly gate: WitnessGate
  readonly space: ReplicaSpace = new ReplicaSpace(this)
  readonly election: LimitedElection = new LimitedElection(this)
  readonly observers: Observers<Parameters<GroupObserver>[0]> = new Observers()
  /** The node of the Raft group's initial leader if this replica was just created; otherwise 0. */
  readonly initialLeaderNode: number
  /** Whether this replica is scheduled for the next turn. Maintained by the turn loop. */
  isInNextTurn = false
  readonly #machine: StateMachine
  readonly #turns: TurnLoop
  readonly #ticking: Set<GroupReplica>
  readonly #once: ReportOnce
  #campaignDue = false
  #configuration: GroupConfiguration
  #configurationIndex: LogIndex
  #halted: string | undefined
  #unfit: UnfitCause | undefined
  #isClosed = false

  /** Construction order matters: a component's constructor may use only the components created before it. */
  constructor({ services, turns, ticking, log, machine, opening }: GroupReplicaOptions) {
    this.services = services
    this.#machine = machine
    this.#turns = turns
    this.#ticking = ticking
    this.#once = new ReportOnce(event => services.report(event))
    this.group = log.group
    this.replicaId = log.recovered.replicaId
    this.storedLog = log
    this.#configuration = opening.configuration
    this.#configurationIndex = opening.configurationIndex
    this.places = new ReplicaPlacements((node, address) => services.reach(node, address))
    for (const configuration of [opening.configuration, ...opening.unapplied]) this.places.learn(configuration)
    const { electedAtCreation, hardState } = opening.initial
    this.initialLeaderNode = electedAtCreation === true ? this.places.nodeOf(hardState.vote) : 0
    this.credit = services.inbound.ofGroup()
    this.inbox = new GroupInbox(this)
    this.stepper = new GroupStepper(this, opening)
    this.leadership = new Leadership(hardState.term, machine)
    this.proposals = new GroupProposals(this)
    this.reads = new ReadRequests(services.randomInt)
    this.applier = new GroupApplier(machine, opening.initial.applied, opening.isStateMissing)
    this.repair = new HoleRepair(this)
    this.log = new RepairedLog(log, this.repair)
    this.snapshots = new GroupSnapshots(this, machine.snapshots, opening)
    this.state = new StateRecovery(this, machine)
    this.failover = new Failover(this)
    this.gate = new WitnessGate(this)
    this.repair.start()
    this.state.start()
    const { uncertainUntil } = log.recovered
    if (uncertainUntil !== undefined) this.report('error', describeLoss(uncertainUntil))
  }

  /** The reason why the replica has halted, if it must not run under its id again. */
  get unfit(): UnfitCause | undefined {
    return this.#unfit
  }

  /** Whether messages and snapshots of a peer count. */
  listensTo(peer: ReplicaId): boolean {
    return this.gate.isOpen && !this.stepper.forks.has(peer)
  }

  /** Why the replica has stopped. Undefined while it runs. */
  get halted(): string | undefined {
    return this.#halted
  }

  /** Whether the replica was closed normally, rather than halted by a failure. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  get configuration(): GroupConfiguration {
    return this.#configuration
  }

  /** Log index at which the current configuration took effect. */
  get configurationIndex(): LogIndex {
    return this.#configurationIndex
  }

  /** The leader's node, or 0 if unknown. */
  get leaderNode(): number {
    return this.leadership.leader === NONE ? 0 : this.places.nodeOf(this.leadership.leader)
  }

  /** Classifies an entry for admission to a nearly full disk. */
  contentOf(entry: FrameBody): EntryContent {
    return this.#machine.contentOf?.(entry) ?? (entry.kind === FrameKind.records ? 'data' : 'control')
  }

  /** Whether the replica has no pending writes, apply tasks or proposals. */
  get idle(): boolean {
    const pending = !this.stepper.idle || this.applier.hasWork || this.leadership.pendingProposals > 0
    return this.#halted !== undefined || !pending
  }

  /** Whether this running replica neither leads nor knows a leader. */
  get leaderless(): boolean {
    const { role, leader } = this.leadership
    return this.#halted === undefined && leader === NONE && role !== 'leader'
  }

  /** Whether the Raft group has lease reads enabled. */
  get leased(): boolean {
    return this.#configuration.leaseReads === true
  }

  /** Whether the replica may quiesce: no pending work needs ticks, and no lease needs heartbeats. */
  get mayQuiesce(): boolean {
    const waits = this.#campaignDue || !this.reads.idle || this.leadership.pendingProposals > 0
    return !waits && !this.repair.isNeeded && !this.leased
  }

  /** The other replicas of the Raft group that this one has ever heard of. */
  get peers(): readonly ReplicaPlace[] {
    return this.places.known.filter(({ replica }) => replica !== this.replicaId)
  }

  status(): ReturnType<GroupStepper['status']> {
    return this.stepper.status()
  }

  requestTurn(): void {
    this.#turns.request(this)
  }

  setTicking(ticking: boolean): void {
    if (ticking) this.#ticking.add(this)
    else this.#ticking.delete(this)
  }

  report(level: NodeEvent['level'], message: string): void {
    this.services.report({ level, group: this.group, message })
  }

  /** Logs each distinct message once, for persistent conditions. */
  reportOnce(level: NodeEvent['level'], message: string): void {
    this.#once.report({ level, group: this.group, message })
  }

  /** Queues a peer's message for the next turn. */
  receive(fromNode: number, received: GroupMessage): void {
    const { message, busy, quiet } = received
    this.gate.check(received)
    if (!this.gate.isOpen) return
    if (busy === true) {
      // Treat a busy follower's refusal as a lost append: the leader probes once per heartbeat until it is accepted.
      if (this.places.admits(message.from, fromNode)) this.inbox.input({ type: 'unreachable', peer: message.from })
      return
    }
    // A replica without a configuration must not vote: it may have voted before, and have forgotten it.
    const asksForVote = message.type === 'vote' || message.type === 'preVote'
    if (asksForVote && this.#configuration.voters.length === 0) return
    // A replica with an apply failure ignores TimeoutNow, so that it does not take leadership from one that can apply
    // entries.
    if (message.type === 'timeoutNow' && this.applyHalt.status?.isEverywhere === false) return
    if (quiet !== undefined) this.stepper.quiescence.marked(message, quiet)
    const refusal = this.inbox.receive(fromNode, received)
    if (refusal !== undefined) this.reportOnce('warn', `dropped a message of node ${fromNode}: ${refusal}`)
  }

  tick(ticks: number): void {
    this.inbox.tick(ticks)
  }

  /** Wakes the local replica from quiescence. */
  wake(): void {
    const { quiescence } = this.stepper
    if (quiescence.isQuiescent) this.inbox.tick(1)
    else quiescence.wake()
  }

  /** A node that may have a replica of this Raft group is connected again. */
  nodeConnected(node: number): void {
    if (!this.stepper.quiescence.concerns(node) && this.places.replicasOn(node).length > 0) this.wake()
    this.repair.nodeConnected(node)
    this.state.fetch.nodeConnected(node)
    this.failover.connectivity()
  }

  /** Messages to a node were lost, or its connection is gone. */
  unreachable(node: number): void {
    // Stop waiting for a new Raft group's designated leader if it is unreachable: a frozen process or a dead machine is
    // never reported as gone.
    if (node === this.initialLeaderNode) this.failover.connectivity()
    if (this.leadership.role !== 'leader' || !this.stepper.quiescence.concerns(node)) return
    for (const peer of this.places.replicasOn(node)) this.inbox.input({ type: 'unreachable', peer })
  }

  /** Handles the death of a node's process, with an early campaign if it was the leader. */
  nodeGone(node: number): void {
    if (this.#halted !== undefined || node === this.services.nodeId) return
    if (node === this.initialLeaderNode) this.failover.connectivity()
    if (this.leaderNode !== node) return
    if (!this.failover.acceptsEvidence) return
    this.inbox.input({ type: 'forgetLeader' })
    this.failover.leaderGone(node)
  }

  readIndex(): Promise<number> {
    if (this.#halted !== undefined) return Promise.reject(haltedError(this.group, this.#halted))
    if (this.applier.failure !== undefined) return Promise.reject(this.applyHalt.error)
    this.requestTurn()
    return this.reads.readIndex()
  }

  /**
   * Campaigns in the next turn if no leader is known then. With `forget`, the replica first forgets its current leader.
   */
  campaign(forget: boolean): void {
    if (forget) this.inbox.input({ type: 'forgetLeader' })
    this.#campaignDue = true
    this.requestTurn()
  }

  /** Runs this replica's share of a turn: steps its inbox, then queues the resulting messages and writes. */
  turn(): void {
    if (this.#halted !== undefined) return
    this.#guard('consensus failed', () => {
      const { clock, lateness } = this.services
      const nowMs = clock.monotonicMs()
      this.gate.check()
      this.state.followLosses()
      const ticks = this.stepper.stepInbox()
      this.#campaignIfDue()
      const ask = (context: number): StepResult => this.stepper.step({ type: 'readIndex', context })
      this.reads.flush(ask, nowMs + lateness.timeoutMs)
      this.stepper.drain()
      this.election.advance()
      if (ticks === 0) return
      this.leadership.expire(nowMs)
      this.reads.expire(nowMs)
      // After recovering from an apply failure, a leader needs a new term to accept proposals again.
      const needsNewTerm = this.leadership.isSpent && this.applier.failure === undefined
      if (needsNewTerm || this.repair.isStuck()) this.inbox.input({ type: 'stepDown' })
    })
  }

  /** Applies one batch of committed entries. @returns bytes of the batch */
  apply(): number {
    if (this.#halted !== undefined) return 0
    let bytes = 0
    this.#guard('the state machine failed', () => {
      const batch = this.applier.applyNext()
      if (batch === 'failed') this.applyHalt.begin()
      if (batch === 'failed' || batch === undefined) return
      this.state.followLosses()
      for (const frame of batch.configurations) {
        this.configurationCommitted(decodeGroupConfiguration(framePayload(frame)), frame.header.index)
      }
      if (batch.frames.length > 0) this.#applied(batch.frames, batch.results)
      // The state may already cover the whole batch, for example after the log has lost its end.
      this.reads.applied(this.applier.applied)
      const { entries, responses } = batch.task
      for (const entry of entries) bytes += entry.size
      // A leader accepts proposals once an entry of its term is applied. Count entries that a state restored from a
      // peer already covers too, or it might never start.
      if (this.leadership.appliedTerm(entries.at(-1)?.term ?? 0, this.stepper.nextOffset)) this.#announceLeader()
      this.stepper.deliver(responses)
      if (this.stepper.hasOutput || this.applier.hasWork) this.requestTurn()
    })
    return bytes
  }

  /** Handles a role or term change reported by the core. */
  leadershipChanged(soft: SoftState | undefined, term: Term): void {
    if (soft === undefined && term === this.leadership.term) return
    const { clock, timing } = this.services
    const expireAtMs = clock.monotonicMs() + 2 * timing.electionTimeoutMinMs
    const before = this.leadership.role
    const hasChanged = this.leadership.update(soft, term, expireAtMs)
    const { role } = this.leadership
    if (role !== before && role === 'candidate') this.services.elections.started++
    if (role !== before && role === 'leader') this.services.elections.won++
    if (role !== before && before === 'leader') this.services.disks.stoppedLeading(this.group)
    if (hasChanged) this.#announceLeader()
  }

  /** Adopts the configuration committed at `index`, unless a later one is already in force. */
  configurationCommitted(configuration: GroupConfiguration, index: LogIndex): void {
    this.snapshots.configured({ index, configuration })
    // Configuration entries replayed after a restart may be older than the current configuration.
    if (index < this.#configurationIndex) return
    const before = this.#configuration
    this.#configuration = configuration
    this.#configurationIndex = index
    // A joining replica learns only from its first configuration that the Raft group uses lease reads.
    if (this.leased && before.leaseReads !== true) this.stepper.step({ type: 'leaseReads' })
    this.observers.notify({ type: 'configuration' })
    const { leader } = this.leadership
    // A removed leader steps down, so start failover without waiting for missed heartbeats.
    if (losesVote(leader, before, configuration)) this.nodeGone(this.leaderNode)
  }

  /** Called after another replica's state was installed. Its `configuration` took effect at `index`. */
  stateReplaced(configuration: GroupConfiguration, index: LogIndex): void {
    this.places.learn(configuration)
    this.configurationCommitted(configuration, index)
    this.leadership.stateReplaced()
    this.reads.applied(this.applier.applied)
    this.requestTurn()
  }

  /** Permanently stops this replica because of a failure. The node's other Raft groups continue. */
  halt(reason: string, unfit?: UnfitCause): void {
    if (this.#halted !== undefined) return
    this.#unfit = unfit
    this.report('error', `replica halted: ${reason}`)
    this.#end(reason, false, haltedError(this.group, reason))
    this.observers.notify({ type: 'halted' })
  }

  /** Stops the replica normally. */
  close(reason: string): void {
    if (this.#halted !== undefined) return
    this.#isClosed = true
    this.#end(reason, true, new MillraceError('SHUTTING_DOWN', `group ${this.group}: ${reason}`))
    this.observers.notify({ type: 'closed' })
  }

  /** Stops snapshot and state transfers, and resolves when their files are closed. */
  async filesClosed(): Promise<void> {
    await Promise.all([this.snapshots.close(), this.state.close()])
  }

  #end(reason: string, notifyMachine: boolean, error: MillraceError): void {
    this.#halted = reason
    this.services.disks.stoppedLeading(this.group)
    void this.filesClosed()
    this.repair.close()
    this.failover.stop()
    this.election.end()
    this.stepper.quiescence.end()
    this.inbox.close()
    this.credit.close()
    this.leadership.close(reason, notifyMachine)
    this.reads.close(error)
  }

  /** Starts a scheduled campaign, unless this turn's messages have made it unnecessary. */
  #campaignIfDue(): void {
    if (!this.#campaignDue) return
    this.#campaignDue = false
    this.stepper.drain()
    if (this.leaderless && this.failover.mayCampaign) this.stepper.step({ type: 'campaign' })
  }

  #announceLeader(): void {
    const { role, term, leading } = this.leadership
    if (leading) this.election.end()
    this.snapshots.leadershipChanged()
    this.repair.leadershipChanged()
    if (this.leadership.leader === NONE) this.failover.connectivity()
    else this.failover.leaderKnown()
    this.services.report({
      level: 'info',
      group: this.group,
      message: `${role} in term ${term}`,
      details: { leaderNode: this.leaderNode, leading },
    })
    this.observers.notify({ type: 'leader' })
    // The new leader may already be known to be dead, because its last messages can be read after its death was
    // noticed.
    if (this.services.isGone(this.leaderNode)) this.nodeGone(this.leaderNode)
  }

  #applied(frames: readonly Frame[], results: readonly unknown[] | undefined): void {
    const last = frames[frames.length - 1]!.header
    if (this.leadership.appliedTerm(last.term, this.stepper.nextOffset)) this.#announceLeader()
    if (this.leadership.pendingProposals > 0) {
      for (let i = 0; i < frames.length; i++) this.leadership.applied(frames[i]!, results?.[i])
    }
    this.snapshots.applied(frames)
  }

  #guard(what: string, run: () => void): void {
    try {
      run()
    } catch (error) {
      if (error instanceof UnfitError) this.halt(error.message, error.unfit)
      else this.halt(`${what}: ${error instanceof Error ? error.message : String(error)}`)
    }
  }
}

function describeLoss({ index, isDoubt }: NonNullable<RecoveredLog['uncertainUntil']>): string {
  if (isDoubt !== true)
    return `the log has lost its end, up to entry ${index}; this replica does not vote until a leader has sent it again`
  return 'the last writes of the log are damaged or missing, and may have been acknowledged; until a leader has sent them again, an election needs a majority without this replica, or all voters'
}

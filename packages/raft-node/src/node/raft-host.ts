/**
 * A Raft node: its groups, and the wiring between log store, transport, timers and turns.
 *
 * Owns the replicas by group id, and routes each message to its replica's inbox without inspecting it further.
 */
import type { GroupLog } from '@millrace/log-store'
import { FEATURE_LEVEL } from '@millrace/record'
import { LeaseClock } from '../base/lease-clock.ts'
import { checkLeaseTiming, leaseMsOf } from '../base/lease-duration.ts'
import { systemClock, systemRandomInt } from '../base/system-clock.ts'
import { electionTicksOf, resolveTiming } from '../base/timing.ts'
import { DiskSpeeds } from '../consensus/disk-speeds.ts'
import { ElectionSlots } from '../consensus/election-slots.ts'
import { openGroup } from '../consensus/group-opening.ts'
import { InboundCredit } from '../consensus/inbound-credit.ts'
import { Lateness, ticksPerBatchOf } from '../consensus/lateness.ts'
import type { GroupFounding } from '../group/group-founding.ts'
import type { GroupHandle } from '../group/group-handle.ts'
import type { StateMachine } from '../group/state-machine.ts'
import type { FrameAnswer, FrameRequest } from '../peers/frame-calls.ts'
import { PeerSendQueues } from '../peers/peer-send-queues.ts'
import { QuietPeers } from '../peers/quiet-peers.ts'
import type { IncomingSnapshot, SnapshotAnswer, SnapshotOffer } from '../peers/snapshot-calls.ts'
import type { StateAnswer, StateRequest } from '../peers/state-calls.ts'
import type { Greeting, GroupMessage, GroupPresence, QuietBeat, TransportHandler } from '../peers/transport.ts'
import { Witnesses } from '../peers/witnesses.ts'
import { FrameServer } from '../repair/frame-server.ts'
import { RepairBudget } from '../repair/repair-budget.ts'
import { GroupReplica } from '../replica/group-replica.ts'
import type { HostServices } from '../replica/host-services.ts'
import { RaftGroupHandle } from '../replica/raft-group-handle.ts'
import { TurnLoop } from '../replica/turn-loop.ts'
import { resolveSnapshotOptions } from '../snapshots/snapshot-options.ts'
import { SnapshotSends } from '../snapshots/snapshot-sends.ts'
import { CheckpointSchedule, checkpointAll } from './checkpoint-schedule.ts'
import { DiskHealth } from './disk-health.ts'
import { type BootstrapOptions, GroupBootstrap } from './group-bootstrap.ts'
import { HandOver } from './hand-over.ts'
import { LoopHealth } from './loop-health.ts'
import type { ElectionActivity, NodeOptions, RaftNode, RepairActivity, SnapshotActivity } from './node.ts'
import { Ticker } from './ticker.ts'

/** Quiescence is disabled if the election timeout is shorter than this many heartbeats. */
const QUIET_ELECTION_TICKS_MIN = 8
/** When a node is silent for this fraction of an election timeout, the quiescent Raft groups shared with it wake. */
const QUIET_SILENCE_SHARE = 0.4

/**
 * Starts a node: listens for peers and connects to them. Raft groups are opened one by one afterwards.
 *
 * @throws RangeError for timing that cannot work
 * @throws Error when the transport cannot listen
 */
export async function createNode(options: NodeOptions): Promise<RaftNode> {
  const node = new RaftHost(options)
  await node.start()
  return node
}

class RaftHost implements RaftNode, TransportHandler {
  readonly nodeId: number
  readonly #options: NodeOptions
  readonly #services: HostServices
  readonly #handles = new Map<number, RaftGroupHandle>()
  /** The replicas that are not quiescent. */
  readonly #ticking = new Set<GroupReplica>()
  readonly #turns: TurnLoop
  readonly #ticker: Ticker
  readonly #checkpoints: CheckpointSchedule
  readonly #opening = new Set<number>()
  /** Every Raft group that was ever opened in this process. */
  readonly #opened = new Set<number>()
  readonly #bootstrap: GroupBootstrap
  readonly #frames: FrameServer
  readonly #gone = new Set<number>()
  readonly #unreachableUntilMs = new Map<number, number>()
  #shutdown: Promise<void> | undefined

  constructor(options: NodeOptions) {
    this.nodeId = options.nodeId
    this.#options = options
    const clock = options.clock ?? systemClock
    const sendQueues = new PeerSendQueues()
    const report = options.log ?? (() => undefined)
    const randomInt = options.randomInt ?? systemRandomInt
    const timing = resolveTiming(options.timing)
    const isConnected = (node: number): boolean => node === this.nodeId || options.transport.isConnected(node)
    const electionTicks = electionTicksOf(timing)
    const quiet =
      electionTicks < QUIET_ELECTION_TICKS_MIN
        ? undefined
        : new QuietPeers({
            randomInt,
            isConnected,
            silentTicks: Math.floor(electionTicks * QUIET_SILENCE_SHARE),
            send: (node, beat) => options.transport.sendBeat(node, beat),
            wake: group => this.#handles.get(group)?.replica.wake(),
          })
    const witnesses =
      options.witnesses &&
      new Witnesses(options.witnesses, {
        nodeId: options.nodeId,
        clock,
        transport: options.transport,
        silenceMs: timing.electionTimeoutMinMs,
        report,
        onMet: () => {
          for (const replica of this.#replicas()) replica.requestTurn()
        },
      })
    const services: HostServices = {
      nodeId: options.nodeId,
      clusterId: options.transport.clusterId ?? '',
      clock,
      leaseClock: new LeaseClock(clock, leaseMsOf(timing)),
      entryTime: () => ({
        nowMs: options.entryTimes?.nowMs() ?? clock.wallMs(),
        mayGoBack: options.entryTimes?.mayGoBack() ?? false,
        level: options.entryTimes?.level?.() ?? 0,
      }),
      featureLevel: () => options.entryTimes?.level?.() ?? FEATURE_LEVEL,
      randomInt,
      timing,
      store: options.logStore,
      disks: new DiskSpeeds(clock, options.logStore, timing),
      createCore: options.createCore,
      inbound: new InboundCredit(options.inbound),
      quiet,
      witnesses,
      isConnected,
      reach: (node, address) => this.#reach(node, address),
      isGone: node => this.#gone.has(node),
      snapshots: new SnapshotSends({
        clock,
        limits: resolveSnapshotOptions(options.snapshots),
        call: (node, offer, events) => options.transport.offerSnapshot(node, offer, events),
      }),
      repairs: new RepairBudget(clock),
      elections: { started: 0, won: 0 },
      electionSlots: new ElectionSlots(),
      lateness: new Lateness(clock, timing),
      urgentGroups: options.urgentGroups ?? [],
      fetchFrames: (node, request) => options.transport.fetchFrames(node, request),
      fetchState: (node, request) => options.transport.fetchState(node, request),
      post: (node, message) => sendQueues.post(node, message),
      report,
    }
    this.#services = services
    this.#frames = new FrameServer(services.repairs.traffic)
    this.#bootstrap = new GroupBootstrap({
      nodeId: options.nodeId,
      store: options.logStore,
      transport: options.transport,
      clock,
      isLive: group => this.#opened.has(group) || options.isFounded?.(group) === true,
    })
    this.#turns = new TurnLoop(clock, sendQueues, options.transport)
    const replicas = (): Iterable<GroupReplica> => this.#replicas()
    const health = new DiskHealth(services, replicas)
    const loopHealth = new LoopHealth(services, replicas)
    this.#ticker = new Ticker({
      clock,
      tickMs: services.timing.heartbeatMs,
      lateness: services.lateness,
      ticksPerBatch: ticksPerBatchOf(timing),
      groupsTickedSinglyMax: options.groupsTickedSinglyMax,
      replicas: this.#ticking,
      quietTick: () => {
        quiet?.tick()
        witnesses?.tick()
      },
      quietBeat: () => quiet?.beat(),
      beforeTicks: () => {
        services.lateness.observeUrgent(services.urgentGroups.some(group => this.#isElecting(group)))
        loopHealth.check()
        health.check()
      },
      mayTick: replica => health.mayTick(replica),
    })
    options.logStore.watchDamage?.(group => this.#handles.get(group)?.replica.repair.repairIfNeeded())
    const intervalMs = services.timing.checkpointIntervalMs
    this.#checkpoints = new CheckpointSchedule({
      clock,
      intervalMs,
      replicas,
      isDiskSlow: () => services.disks.isSlowHere,
      report,
    })
  }

  async start(): Promise<void> {
    await this.#options.transport.start(this)
    this.#ticker.start()
    this.#checkpoints.start()
  }

  async bootstrap(founding: Omit<GroupFounding, 'nodeId'>, options: BootstrapOptions = {}): Promise<GroupLog> {
    if (founding.leaseReads === true) checkLeaseTiming(this.#services.timing)
    return await this.#bootstrap.found(founding, options)
  }

  describeGroup(group: number): GroupPresence {
    return this.#bootstrap.presence(group)
  }

  async open(group: number, machine: StateMachine): Promise<GroupHandle> {
    if (this.#shutdown !== undefined) throw new Error('the node is shutting down')
    if (this.#handles.has(group) || this.#opening.has(group)) throw new Error(`group ${group} is open already`)
    const log = this.#services.store.groups().find(candidate => candidate.group === group)
    if (log === undefined) throw new Error(`the log store has no group ${group}`)
    this.#opening.add(group)
    this.#opened.add(group)
    try {
      const opening = await openGroup(log, machine.applied, machine.snapshots !== undefined)
      const replica = new GroupReplica({
        services: this.#services,
        turns: this.#turns,
        ticking: this.#ticking,
        log,
        machine,
        opening,
      })
      this.#ticking.add(replica)
      const handle = new RaftGroupHandle(replica)
      this.#handles.set(group, handle)
      replica.requestTurn()
      replica.failover.connectivity()
      return handle
    } finally {
      this.#opening.delete(group)
    }
  }

  group(group: number): GroupHandle | undefined {
    return this.#handles.get(group)
  }

  groups(): readonly GroupHandle[] {
    return [...this.#handles.values()]
  }

  async closeGroup(group: number): Promise<void> {
    const handle = this.#handles.get(group)
    if (handle === undefined) return
    this.#handles.delete(group)
    handle.replica.close('the group was closed')
    this.#ticking.delete(handle.replica)
    await handle.replica.filesClosed()
    await handle.replica.applier.close()
  }

  isConnected(node: number): boolean {
    return this.#services.isConnected(node)
  }

  hasSlowDisk(node: number): boolean {
    const { disks } = this.#services
    return node === this.nodeId ? disks.isSlowHere : disks.isSlow(node)
  }

  receive(fromNode: number, messages: readonly GroupMessage[]): void {
    for (const message of messages) this.#handles.get(message.group)?.replica.receive(fromNode, message)
  }

  beat(fromNode: number, beat: QuietBeat): void {
    this.#services.quiet?.receive(fromNode, beat)
  }

  greeting(toNode: number): Greeting {
    return this.#services.witnesses?.greeting(toNode) ?? { told: 0, heard: 0 }
  }

  greeted(fromNode: number, greeting: Greeting): void {
    const { witnesses } = this.#services
    witnesses?.greeted(fromNode, greeting)
    if (witnesses?.hasGoneBack === true)
      for (const replica of this.#replicas()) replica.close('its data folder has gone back')
  }

  unreachable(node: number): void {
    // Every send to a node that is down ends up here, so notify the replicas at most once per heartbeat interval.
    const nowMs = this.#services.clock.monotonicMs()
    if (nowMs < (this.#unreachableUntilMs.get(node) ?? 0)) return
    this.#unreachableUntilMs.set(node, nowMs + this.#services.timing.heartbeatMs)
    for (const replica of this.#replicas()) replica.unreachable(node)
  }

  gone(node: number): void {
    this.#gone.add(node)
    this.#services.report({ level: 'warn', message: `node ${node} is gone`, details: { node } })
    for (const replica of this.#replicas()) replica.nodeGone(node)
  }

  connected(node: number): void {
    this.#gone.delete(node)
    this.#services.report({ level: 'info', message: `connected to node ${node}`, details: { node } })
    this.#bootstrap.connected()
    for (const replica of this.#replicas()) replica.nodeConnected(node)
  }

  snapshots(): SnapshotActivity {
    const { traffic, running, waiting, transfers } = this.#services.snapshots
    return { ...traffic, sending: running, waiting, transfers }
  }

  elections(): ElectionActivity {
    return this.#services.elections
  }

  repairs(): RepairActivity {
    const { traffic, running } = this.#services.repairs
    return { ...traffic, running }
  }

  framesAsked(fromNode: number, request: FrameRequest): Promise<FrameAnswer> {
    return this.#frames.answer(fromNode, request, this.#handles.get(request.group)?.replica)
  }

  stateAsked(fromNode: number, request: StateRequest): StateAnswer {
    return this.#handles.get(request.group)?.replica.state.server.asked(fromNode, request) ?? 'absent'
  }

  snapshotOffered(fromNode: number, offer: SnapshotOffer, answer: (answer: SnapshotAnswer) => void): IncomingSnapshot {
    const replica = this.#handles.get(offer.group)?.replica
    if (replica?.listensTo(offer.from) === true) {
      const receiver = offer.stateOnly === true ? replica.state.fetch : replica.snapshots
      return receiver.offered(fromNode, offer, answer)
    }
    answer({ term: 0, received: 0, done: false, refused: `group ${offer.group} does not run here` })
    return { chunk: () => undefined, ended: () => undefined }
  }

  #isElecting(group: number): boolean {
    const replica = this.#handles.get(group)?.replica
    if (replica === undefined || replica.halted !== undefined || !this.#ticking.has(replica)) return false
    const { commit, lastIndex } = replica.status()
    return replica.leaderless || commit < lastIndex
  }

  #reach(node: number, address: string): void {
    if (node !== this.nodeId) this.#options.transport.addPeer?.(node, address)
  }

  shutdown(): Promise<void> {
    this.#shutdown ??= this.#stop()
    return this.#shutdown
  }

  async #stop(): Promise<void> {
    const { clock, timing } = this.#services
    const replicas = [...this.#replicas()]
    this.#bootstrap.stop()
    const handOver = new HandOver(clock, this.#services.isConnected)
    for (const replica of replicas) replica.proposals.draining = true
    await handOver.handOverAll(replicas, timing.electionTimeoutMinMs)
    await handOver.waitUntilIdle(replicas, timing.electionTimeoutMinMs)
    this.#ticker.stop()
    await this.#checkpoints.stop()
    this.#turns.stop()
    await this.#options.transport.close()
    await checkpointAll(replicas, this.#services.report)
    for (const replica of replicas) {
      replica.close('the node is stopping')
      await replica.filesClosed()
      await replica.applier.close()
    }
    this.#handles.clear()
  }

  *#replicas(): Iterable<GroupReplica> {
    for (const handle of this.#handles.values()) yield handle.replica
  }
}

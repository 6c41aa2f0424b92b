/** A node from its start to its crash: the product's time, schedules, consumer groups, results, keys and retention, wired as in a broker. */
import type { GroupHandle, NodeEvent } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import {
  type AppendBatch,
  type AppendDone,
  type Appended,
  type CatalogueState,
  ClusterLevel,
  ClusterTime,
  type HostedPartition,
  type KeptStore,
  type KeyStore,
  NodeFeatures,
  type PartitionMachine,
  type PartitionPeers,
  RecordAges,
  type ResultsHost,
  type TransferRequest,
  WantedReplicas,
} from '@millrace/topics/partitions'
import { Violation } from '../../simulation/invariants/violation.ts'
import { SimDisk } from './sim-disk.ts'
import type { SimPartition } from './sim-partition.ts'
import type { SimReplica } from './sim-replica.ts'
import { START_MS, type World } from './world.ts'

export const TOPIC = 'orders'
/** Gets results and last records. No group reads it. */
export const OTHER_TOPIC = 'reports'

/** The machine on which a process runs. */
interface Host {
  readonly id: number
  readonly aheadMs: number
  readonly catalogue: CatalogueState
  readonly keyStore: KeyStore
  readonly keptStore: KeptStore
  /** How long a read of its disk takes, at most. */
  readonly diskMs: number
}

/** What a process needs of the other nodes. */
export interface Peers {
  callReplica<T>(group: number, node: number, run: (replica: SimReplica) => Promise<T>): Promise<T>
  callLeader<T>(partition: number, run: (leader: SimReplica) => Promise<T>): Promise<T>
  callUnreliably<T>(topic: string, partition: number, run: (replica: SimReplica) => Promise<T>): Promise<T>
  /** How far the clocks of those that answer are ahead of this node's. */
  skewsMs(node: Pick<Host, 'id' | 'aheadMs'>): readonly number[]
  /** Hears each time of day by which a partition goes. */
  noteTime(timeMs: number): void
}

/** Warnings are normal while there are faults, unless they quote an error that nobody meant to throw. */
const DEFECT = /\b(Type|Range|Reference|Invariant)Error\b/
/** A consumer group reports a damaged kept file as an error, and continues after the repair. */
const DAMAGE_REPORT = /^consumer group .* the kept file \S+ is damaged/

export function appendTo(
  target: { append(batch: AppendBatch, done: AppendDone): void },
  batch: AppendBatch,
): Promise<Appended> {
  return new Promise((stored, failed) => target.append(batch, { stored, failed }))
}

const SLOW_TRANSFERS_SHARE = 0.1
const SLOW_TRANSFER_MS = 600

/** A broker refuses a request that is for another topic of the same name. */
function resultsAt(to: SimReplica, request: Pick<TransferRequest, 'topicId'>): ResultsHost {
  if (to.partition.topicId !== Number(request.topicId)) throw new MillraceError('TOPIC_REPLACED', 'another topic')
  return to.results
}

export class SimProcess {
  readonly id: number
  readonly level: ClusterLevel
  readonly features: NodeFeatures
  readonly disk: SimDisk
  /** Called when it crashes. */
  readonly onCrash: Set<() => void> = new Set()
  isUp = true
  /** Until then its disk takes no records. */
  fullUntilMs = 0
  /** Until then its transfers do not leave. */
  cutOffUntilMs = 0
  /** By the partition of the home, until when its job reports do not leave. */
  readonly reportsHeldUntilMs: Map<number, number> = new Map()
  readonly #world: World
  readonly #catalogue: CatalogueState
  readonly #peers: Peers
  readonly #time: ClusterTime
  #replicas: readonly HostedPartition[] = []

  constructor(world: World, host: Host, peers: Peers) {
    this.id = host.id
    this.#world = world
    this.#catalogue = host.catalogue
    this.#peers = peers
    this.level = new ClusterLevel(() => host.catalogue.counters.featureLevel)
    // As in a real process, the time of day has whole milliseconds and the monotonic clock has not.
    const originMs = world.nowMs - world.random.fraction()
    const clock = {
      wallMs: () => START_MS + world.nowMs + host.aheadMs,
      monotonicMs: () => world.readClock() - originMs,
      setTimer: (delayMs: number, run: () => void) => this.#setTimer(delayMs, run),
      nextTurn: (run: () => void) => void this.#setTimer(0, run),
    }
    const log = (event: NodeEvent): void => this.#log(event)
    this.#time = new ClusterTime(clock)
    this.disk = new SimDisk(world, host.diskMs, () => this.isUp)
    this.features = new NodeFeatures({
      clock,
      time: this.#time,
      replicaTimeMs: () => this.timeMs(),
      ages: new RecordAges(clock, undefined, log),
      machine: { state: host.catalogue },
      // Nothing is proposed to the catalogue here.
      proposals: undefined as never,
      level: this.level,
      keys: this.disk.keys(host.keyStore),
      compaction: {
        nodeId: host.id,
        store: this.disk.kept(host.keptStore),
        hasReserve: () => world.nowMs >= this.disk.withoutReserveUntilMs,
      },
      stores: { logStore: {}, snapshots: {}, stateStore: {} },
      peers: this.#partitionPeers(),
      replicas: () => this.#replicas,
      hasSpace: () => this.hasSpace,
      retention: {
        timing: { retentionIntervalMs: world.random.between(2_000, 4_000) },
        peerSkewsMs: async () => peers.skewsMs(host),
        groups: () => this.#replicas.map(({ core: { group } }) => group),
      },
      log,
    })
    this.features.start()
  }

  /** The setting of a topic, as far as this node knows. */
  hasKeys(topic: string = TOPIC): boolean {
    return this.#catalogue.topic(topic)?.info.config.keys === true
  }

  get hasSpace(): boolean {
    return this.#world.nowMs >= this.fullUntilMs
  }

  timeMs(): number {
    const timeMs = this.#time.wallMs()
    this.#peers.noteTime(timeMs)
    return timeMs
  }

  open({ topic, number }: SimPartition, machine: PartitionMachine, handle: GroupHandle): HostedPartition {
    const replica = this.features.newReplica({ topic, partition: number }, machine, handle)
    this.#replicas = [...this.#replicas, replica]
    return replica
  }

  /** Must be called when the catalogue of its node has changed. */
  followCatalogue(): void {
    const { plans } = new WantedReplicas(this.#catalogue, this.id, '')
    for (const replica of this.#replicas)
      if (!plans.has(replica.core.group))
        replica.core.close(new MillraceError('UNKNOWN_TOPIC', `${replica.topic} was deleted`))
    this.#replicas = this.#replicas.filter(({ core: { group } }) => plans.has(group))
    this.features.catalogueChanged()
  }

  crash(): void {
    this.isUp = false
    for (const run of this.onCrash) run()
  }

  #partitionPeers(): PartitionPeers {
    const world = this.#world
    const peers = this.#peers
    return {
      append: (_, partition, batch) => peers.callLeader(partition, to => appendTo(to.replica, batch)),
      findIds: (_, question) => peers.callLeader(question.partition, to => to.replica.ids.find(question)),
      // The workloads keep each key with conditions in one partition.
      findKeys: (_, [partition = 0]) => peers.callLeader(partition, async () => []),
      findUnfinished: (_, question) =>
        peers.callLeader(question.partition, to => to.schedules.findUnfinished(question)),
      openKeys: (group, question) => peers.callLeader(question.partition, to => to.consumers.openKeys(group, question)),
      pausedKeys: ({ id }, partition) =>
        peers.callLeader(partition, async to => [...(to.consumers.state(id)?.paused.all() ?? [])]),
      pauseKey: async (group, partition, key) => {
        await peers.callLeader(partition, to => to.consumers.adoptPause(group, key))
      },
      transfer: async request => {
        if (world.hasFaults && world.random.chance(SLOW_TRANSFERS_SHARE))
          await world.sleep(world.random.int(SLOW_TRANSFER_MS))
        if (world.nowMs < this.cutOffUntilMs) await world.sleep(this.cutOffUntilMs - world.nowMs)
        return peers.callUnreliably(
          request.topic,
          request.partition,
          async to => await resultsAt(to, request).receive(request),
        )
      },
      reportJobs: async request => {
        const heldMs = (this.reportsHeldUntilMs.get(request.partition) ?? 0) - world.nowMs
        if (heldMs > 0) await world.sleep(heldMs)
        return peers.callUnreliably(request.topic, request.partition, async to => ({
          $typeName: 'millrace.v1alpha1.ReportJobsResponse',
          flows: await resultsAt(to, request).flows.report(request),
        }))
      },
      closeJobs: request =>
        peers.callUnreliably(request.topic, request.partition, to =>
          to.results.closeJobs(request.closed!, request.expiring),
        ),
      findOuterFlow: ({ topic, id }) =>
        peers.callUnreliably(
          topic,
          this.features.results.homeOf(topic, id),
          async to => await to.results.flows.outerOf(id),
        ),
      readKept: (node, request) => {
        if (!this.isUp) return new Promise(() => undefined)
        world.count('reads of kept files by peers')
        return peers.callReplica(request.group, node, to => to.process.features.compaction.readKept(request))
      },
    }
  }

  #setTimer(delayMs: number, run: () => void): { cancel(): void } {
    let isCancelled = false
    this.#world.after(Math.ceil(delayMs), () => this.isUp && !isCancelled && run())
    return {
      cancel: () => {
        isCancelled = true
      },
    }
  }

  #log({ level, message }: NodeEvent): void {
    if (!this.isUp) return
    this.#world.trace?.(`node ${this.id}, ${level}: ${message}`)
    if (DAMAGE_REPORT.test(message)) return
    if (level === 'error' || DEFECT.test(message)) this.#world.fail(new Violation('no node logs an error', message))
  }
}

/**
 * Assembles the features of one node and connects them to each other and to retention. The broker and the simulator both use
 * this class, so the simulator tests the wiring that runs in production.
 */

import type { Clock, GroupHandle, NodeEvent } from '@millrace/raft-node'
import { timelinesOf } from '@millrace/record'
import type { ClusterLevel } from '../base/cluster-level.ts'
import { hasKeyIndex, type TopicInfo, withoutDefaultRetention } from '../base/topic-config.ts'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import type { CatalogueMachine } from '../catalogue/catalogue-machine.ts'
import type { CatalogueProposals } from '../catalogue/catalogue-proposals.ts'
import { MemoryAccount } from '../memory/memory-account.ts'
import type { PartitionMachineOptions } from '../partition/core-machine.ts'
import type { AppendBatch } from '../partition/partition.ts'
import type { PartitionName, ReplicaFactory } from '../replicas/replica-opener.ts'
import { Retention, type RetentionOptions } from '../retention/retention.ts'
import type { ClusterTime } from '../time/cluster-time.ts'
import type { RecordAges } from '../time/record-ages.ts'
import { buildPartition, type HostedPartition, type PartitionOptions } from './build-partition.ts'
import { Compaction, type CompactionResources } from './compaction/compaction.ts'
import { type PurgedStores, Purger } from './erasure/purger.ts'
import { ConsumerGroups } from './groups/leader/consumer-groups.ts'
import type { KeyStore } from './keys/key-store.ts'
import { NodeKeys } from './keys/node-keys.ts'
import { logCopiesOf } from './log-copies.ts'
import { PartitionMachine } from './partition-machine.ts'
import type { PartitionPeers } from './partition-peers.ts'
import { flowJobBytes, REPLICA_MEMORY } from './replica-memory.ts'
import { Results } from './results/leader/results.ts'
import { RESULT_LIMITS } from './results/state/result-limits.ts'
import { Schedules } from './schedules/leader/schedules.ts'

export interface NodeFeaturesOptions {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs' | 'nextTurn'>
  readonly time: ClusterTime
  /** The time by which replicas expire ids and streams. Default: `time`. */
  readonly replicaTimeMs?: () => number
  readonly ages: RecordAges
  /** This node's replica of the catalogue. */
  readonly machine: Pick<CatalogueMachine, 'state'>
  /** Calls `done` once the local catalogue replica has caught up. By default it is always current. */
  readonly whenCatalogueCurrent?: (done: () => void) => void
  /** Resolves once the local catalogue replica has caught up. By default it is always current. */
  readonly waitCatalogue?: () => Promise<void>
  readonly proposals: CatalogueProposals
  readonly level: ClusterLevel
  readonly keys: KeyStore
  readonly compaction: CompactionResources
  readonly stores: PurgedStores
  readonly peers: PartitionPeers
  /** The replicas that run on this node. */
  readonly replicas: () => readonly HostedPartition[]
  /** False while this node refuses appends for lack of disk space. */
  readonly hasSpace: () => boolean
  /** Enforces the node's memory limit for replica state. Default: no limit. */
  readonly memory?: MemoryAccount
  readonly retention: Pick<RetentionOptions, 'timing' | 'peerSkewsMs' | 'groups'>
  /** Scheduled records that this node may hold, in all replicas. Default 1,500,000. */
  readonly scheduledRecordsMax?: number | undefined
  /** Called with each batch that results or `appendAll` have stored on this node. */
  readonly onResultsStored?: ((topic: string, batch: AppendBatch) => void) | undefined
  readonly log: (event: NodeEvent) => void
}

/** The clock of a broker in a test. */
export interface MovableTime {
  wallMs(): number
  advance(ms: number): void
}

/**
 * Maximum time that `advanceTime` waits for results to be delivered. A full target partition could otherwise block it
 * indefinitely.
 */
const RESULTS_WAIT_MS = 5_000
const COMPACTION_INTERVAL_MS = 500

export class NodeFeatures implements ReplicaFactory<HostedPartition> {
  readonly consumers: ConsumerGroups
  readonly schedules: Schedules
  readonly results: Results
  readonly compaction: Compaction
  readonly purger: Purger<HostedPartition>
  readonly retention: Retention<HostedPartition>
  readonly #keys: NodeKeys
  readonly #memory: MemoryAccount
  readonly #options: NodeFeaturesOptions

  constructor(options: NodeFeaturesOptions) {
    const { clock, time, ages, machine, proposals, level, peers, replicas, hasSpace, log } = options
    const { memory = new MemoryAccount(clock) } = options
    const shared = { clock, machine, peers, replicas, log }
    const timeMs = (): number => time.wallMs()
    const hasOutboxCapacity = (): boolean => this.results.hasCapacity
    const recordsMax = options.scheduledRecordsMax ?? TOPIC_LIMITS.scheduledRecordsMax
    this.#options = options
    this.#memory = memory
    for (const [kind, bytesOf] of Object.entries(REPLICA_MEMORY))
      memory.count(kind, () => replicas().reduce((sum, replica) => sum + bytesOf(replica), 0))
    memory.count('flowJobs', () => flowJobBytes(replicas()))
    this.#keys = new NodeKeys(options.keys, clock, log, hasSpace)
    this.consumers = new ConsumerGroups({
      ...shared,
      timeMs,
      proposals,
      hasSpace,
      hasOutboxCapacity,
      areOutboxesCrowded: () => this.results.isCrowded,
      resultLimits: RESULT_LIMITS,
      memory,
    })
    this.schedules = new Schedules({ ...shared, time, level, hasSpace, recordsMax })
    this.results = new Results({ ...shared, timeMs, memory, onStored: options.onResultsStored })
    // The non-null assertion is safe: retention calls this only after `configOf` has found the replica's topic.
    const topicId = (replica: HostedPartition): number => this.#topicOf(replica)!.id
    this.retention = new Retention({
      ...options.retention,
      clock,
      time,
      ages,
      hasSpace,
      replicas,
      log,
      whenCatalogueCurrent: options.whenCatalogueCurrent,
      configOf: replica => {
        const config = this.#topicOf(replica)?.config
        // A default limit removes nothing here, even before the feature level has lifted it in the catalogue.
        return config && withoutDefaultRetention(config, level.current)
      },
      restoresOf: replica => timelinesOf(this.#topicOf(replica)!, replica.partition),
      consumedBefore: replica => replica.groups.doneBefore(topicId(replica)),
      copiesIn: replica => logCopiesOf(replica, replica.groups.doneBefore(topicId(replica))),
      beforeRemoval: (replica, offset) => replica.groups.beginBefore(topicId(replica), offset),
      beforeTrim: replica => replica.schedules.copyBeforeTrim(),
    })
    this.compaction = new Compaction({
      ...options.compaction,
      hasSpace,
      clock,
      time,
      peers,
      log,
      intervalMs: Math.min(
        COMPACTION_INTERVAL_MS,
        options.retention.timing.retentionIntervalMs ?? Number.POSITIVE_INFINITY,
      ),
      seed: options.keys.seed,
      whenCatalogueCurrent: options.whenCatalogueCurrent ?? (done => done()),
    })
    this.purger = new Purger({
      ...options.stores,
      clock,
      replicas,
      log,
      groups: options.retention.groups,
      foldStatus: ({ group }) => this.compaction.status(group),
      trimLog: replica => this.retention.trimSoon(replica),
    })
  }

  /** Starts periodic retention, compaction and purging. */
  start(): void {
    this.retention.start()
    this.compaction.start()
    this.purger.start()
  }

  async stop(): Promise<void> {
    this.purger.stop()
    await Promise.all([this.compaction.stop(), this.retention.stop()])
  }

  newMachine(options: PartitionMachineOptions): PartitionMachine {
    return new PartitionMachine(options)
  }

  newReplica({ topic, partition }: PartitionName, machine: PartitionMachine, handle: GroupHandle): HostedPartition {
    const { clock, time, replicaTimeMs = () => time.wallMs(), ages, level, peers } = this.#options
    const { consumers, schedules, results, compaction, purger, retention } = this
    const info = (): TopicInfo | undefined => this.#topicOf({ topic, partition, handle })
    const options: PartitionOptions = {
      topic,
      partition,
      machine,
      handle,
      nowMs: () => clock.monotonicMs(),
      timeMs: replicaTimeMs,
      ages,
      level,
      keys: this.#keys,
      keptStore: this.#options.compaction.store,
      siblingKeys: {
        exist: () => (info()?.partitions.length ?? 0) > 1,
        find: async keys => {
          const others = info()?.partitions.flatMap(other => (other.partition === partition ? [] : other.partition))
          return others === undefined ? [] : await peers.findKeys(topic, others, keys)
        },
      },
      memory: this.#memory,
      nodes: () => info()?.partitions[partition]?.replicas.map(({ node }) => node) ?? [],
      timelines: () => timelinesOf(info() ?? {}, partition),
      whenCatalogueCurrent: this.#options.whenCatalogueCurrent,
      waitCatalogue: this.#options.waitCatalogue,
      others: {
        placesOf: topic => schedules.historyInIdWindow(topic),
        ask: (topic, question) => peers.findIds(topic, question),
      },
    }
    return buildPartition(options, {
      consumers,
      schedules,
      results,
      compaction,
      purger,
      retention,
      topic: info,
      groupsOf: ({ id }) => this.#options.machine.state.consumers.ofTopic(id),
    })
  }

  async dropFiles(group: number): Promise<void> {
    await this.compaction.drop(group)
    await this.#keys.store.drop(group)
  }

  /** Must be called when the catalogue has changed, after the replicas of deleted topics were closed. */
  catalogueChanged(): void {
    const replicas = this.#options.replicas()
    for (const replica of replicas) replica.keyIndex.want(hasKeyIndex(this.#topicOf(replica)))
    for (const replica of replicas) replica.groups.catalogueChanged()
    this.results.catalogueChanged()
  }

  /**
   * Moves the clock of a single node forward, for tests. The clock stops whenever a scheduled record is due, so that
   * recurring schedules fire as often as in real time.
   *
   * @param signal ends the wait for results
   */
  async advanceTime(clock: MovableTime, ms: number, signal: AbortSignal): Promise<void> {
    const { consumers, schedules, results } = this
    const step = (stepMs: number): void => {
      clock.advance(stepMs)
      for (const host of consumers.hosts()) host.skip(stepMs)
      results.skip(stepMs)
    }
    // Commit pending failures before advancing the clock, because a record's retry backoff starts at that commit.
    await Promise.all(consumers.hosts().map(host => host.allCommitted()))
    await results.reportAll(ms, AbortSignal.any([signal, AbortSignal.timeout(RESULTS_WAIT_MS)]))
    let leftMs = ms
    for (;;) {
      await schedules.allReleased()
      const stepMs = Math.max(0, schedules.nextMs - clock.wallMs())
      if (stepMs > leftMs) break
      step(stepMs)
      leftMs -= stepMs
    }
    step(leftMs)
    await Promise.all(this.#options.replicas().map(replica => replica.streams.skip(ms)))
  }

  /** Undefined if the replica's topic was deleted, even if a new topic has its name. */
  #topicOf({
    topic,
    partition,
    handle,
  }: Pick<HostedPartition, 'topic' | 'partition' | 'handle'>): TopicInfo | undefined {
    const info = this.#options.machine.state.topic(topic)?.info
    return info?.partitions[partition]?.group === handle.group ? info : undefined
  }
}

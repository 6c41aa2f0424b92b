/**
 * Builds a partition from its parts. This is the only place that connects them: each part declares what it needs of the
 * others, and none knows the whole.
 *
 * A part uses only the parts that are built before it. These calls go the other way, and all are connected here:
 * - Any part may append, and an append calls the {@link AppendListeners}.
 * - Consumer groups ask the flows which jobs may run, and which may be dropped.
 * - The core's events reach the streams and the key index, in `onEvent`.
 * - The machine is older than its partition. It is given the key index, which follows its records, and the compactor,
 *   which guards its snapshots.
 */

import type { GroupHandle } from '@millrace/raft-node'
import type { MillraceError, TimelineStart } from '@millrace/record'
import type { ClusterLevel } from '../base/cluster-level.ts'
import { hasKeyIndex, type TopicInfo } from '../base/topic-config.ts'
import type { ConsumerGroupInfo } from '../catalogue/consumer-group-info.ts'
import type { MemoryAccount, TakeMemory } from '../memory/memory-account.ts'
import { Admission, type ProposalListener } from '../partition/admission.ts'
import { CoreReplica, type ReplicaEvent } from '../partition/core-replica.ts'
import { type CatalogueWaits, LeaderCatalogue } from '../partition/leader-catalogue.ts'
import { LostRanges } from '../partition/lost-ranges.ts'
import type { AppendToPartition } from '../partition/partition.ts'
import type { Retention } from '../retention/retention.ts'
import type { RecordAges } from '../time/record-ages.ts'
import { APPEND_STEPS, newAppend } from './append-steps.ts'
import type { Compaction } from './compaction/compaction.ts'
import type { KeptStore } from './compaction/files/kept-store.ts'
import { KeptView } from './compaction/replica/kept-view.ts'
import { ErasureHost } from './erasure/erasure-host.ts'
import type { Purger } from './erasure/purger.ts'
import type { Partition } from './full-partition.ts'
import type { ConsumerGroups } from './groups/leader/consumer-groups.ts'
import type { JobFlows } from './groups/leader/job-scopes.ts'
import type { OtherPartitions } from './ids/identified-appends.ts'
import { PartitionIds } from './ids/partition-ids.ts'
import type { SiblingKeys } from './keys/condition-bases.ts'
import { KeyConditions } from './keys/key-conditions.ts'
import type { KeyFollower } from './keys/key-follower.ts'
import { KeyReads } from './keys/key-reads.ts'
import type { NodeKeys } from './keys/node-keys.ts'
import { PartitionKeys } from './keys/partition-keys.ts'
import { TimestampTies } from './keys/timestamp-ties.ts'
import type { PartitionMachine } from './partition-machine.ts'
import type { Results } from './results/leader/results.ts'
import type { Schedules } from './schedules/leader/schedules.ts'
import type { PartitionStreams } from './streams/partition-streams.ts'
import { streamsOfReplica } from './streams/replica-streams.ts'

/** A running Raft group of a partition, and what its node gives it. */
export interface PartitionOptions extends CatalogueWaits {
  readonly topic: string
  readonly partition: number
  readonly machine: PartitionMachine
  readonly handle: GroupHandle
  readonly keys: NodeKeys
  readonly keptStore: KeptStore
  /** Wall-clock time, as in entry timestamps. */
  readonly timeMs: () => number
  /** A monotonic clock. Defaults to `performance.now`. */
  readonly nowMs?: () => number
  /** Default: that of this version. */
  readonly level?: ClusterLevel
  /** If absent, the age of a record is that of its timestamp. */
  readonly ages?: Pick<RecordAges, 'reachedBefore'>
  /** Looks up record ids that were stored in other partitions before their keys moved. By default there are none. */
  readonly others?: OtherPartitions
  /** If absent, the topic is assumed to have one partition. */
  readonly siblingKeys?: SiblingKeys
  /** Enforces the node's memory limit for replica state. If absent, there is no limit. */
  readonly memory?: MemoryAccount
  /** The nodes that have replicas of the partition. */
  readonly nodes?: () => readonly number[]
  /** If absent, the partition is assumed never to have been restored. */
  readonly timelines?: () => readonly TimelineStart[]
}

/** The features of a node, which open their part of each partition. */
export interface NodeHosts {
  readonly consumers: Pick<ConsumerGroups, 'open'>
  readonly schedules: Pick<Schedules, 'open'>
  readonly results: Pick<Results, 'open' | 'scopesOf'>
  readonly compaction: Pick<Compaction, 'open'>
  readonly purger: Pick<Purger<HostedPartition>, 'pending'>
  readonly retention: Pick<Retention<HostedPartition>, 'trimSoon'>
  /** The partition's topic; undefined if it was deleted. */
  readonly topic: () => TopicInfo | undefined
  readonly groupsOf: (topic: TopicInfo) => readonly ConsumerGroupInfo[]
}

/** What an append needs of the parts that are built after it. */
export interface AppendListeners extends ProposalListener {
  /** The error while new jobs could be attributed to a deleted topic. */
  staleTopicsRefusal(): MillraceError | undefined
}

/** The parts that store records and read them. */
export interface PartitionStorage extends Pick<Partition, 'topic' | 'partition' | 'append' | 'losses' | 'keys'> {
  readonly machine: PartitionMachine
  readonly handle: GroupHandle
  readonly core: CoreReplica<PartitionMachine, KeptView>
  readonly catalogue: LeaderCatalogue
  readonly takeMemory: TakeMemory
  readonly ids: PartitionIds
  readonly keyIndex: Pick<KeyFollower, 'want' | 'memoryBytes'>
  readonly streams: PartitionStreams
}

/** A partition as its node sees it. */
export interface HostedPartition
  extends PartitionStorage,
    Pick<Partition, 'groups' | 'schedules' | 'results' | 'erasures'> {}

/** Builds the storage, and then the parts that do the leader's work on it. */
export function buildPartition(options: PartitionOptions, node: NodeHosts): HostedPartition {
  const storage = buildStorage(options, {
    recordsProposed: (baseOffset, batch) => groups.recordsProposed(baseOffset, batch),
    staleTopicsRefusal: () => results.staleTopicsRefusal(),
  })
  const { core, catalogue, append, takeMemory, losses, keys, streams } = storage
  const scopes = node.results.scopesOf(core, takeMemory, (): JobFlows => results)
  const groups = node.consumers.open(core, { catalogue, scopes })
  const schedules = node.schedules.open(core, { append, takeMemory, groups })
  const results = node.results.open(core, { append, takeMemory, catalogue, groups })
  const erasures = new ErasureHost(
    { core, append, takeMemory, losses, keys, streams, groups, schedules, results },
    {
      pendingPurge: () => node.purger.pending(core),
      consumedTopic: () => {
        const topic = node.topic()
        return topic && { config: topic.config, groups: node.groupsOf(topic) }
      },
    },
  )
  const partition = { ...storage, groups, schedules, results, erasures }
  storage.keyIndex.want(hasKeyIndex(node.topic()))
  const compactor = node.compaction.open(core, {
    topic: node.topic,
    unreadTombstones: nowMs => erasures.unread(nowMs),
    holdsPurge: () => groups.letters.holdsErased,
    trimLog: () => node.retention.trimSoon(partition),
  })
  storage.machine.setSnapshotGuard(compactor)
  return partition
}

export function buildStorage(options: PartitionOptions, listeners: AppendListeners): PartitionStorage {
  const { topic, partition, machine, handle, timeMs, memory, siblingKeys, timelines = () => [] } = options
  const append: AppendToPartition = (batch, done) => admission.admit(newAppend(batch, done))
  const takeMemory: TakeMemory = request => memory?.take(request, options.nodes?.() ?? []) ?? ((): void => undefined)
  const onEvent = (event: ReplicaEvent): void => {
    if (event === 'leader' || event === 'closed') streams.leaderChanged()
    if (event === 'trimmed') follower.trimmed()
    else follower.waiters.wakeAll()
  }

  const kept = new KeptView(options.keptStore, { topic, partition, machine, log: handle.log })
  const { nowMs, ages, level } = options
  const core = new CoreReplica({ topic, partition, machine, handle, kept, nowMs, ages, level, onEvent })
  const ids = new PartitionIds(core, timeMs, options.others)
  const keyed = { name: core.name, machine, logStartOffset: () => core.logStartOffset }
  const index = new PartitionKeys(options.keys, topic, {
    ...keyed,
    log: handle.log,
    kept,
    erasedBelow: key => machine.erasures.erasedBelow(key),
    framesFrom: (offset, bytesMax) => core.framesFrom(offset, bytesMax),
    frameAt: offset => core.frameAt(offset),
  })
  const { follower } = index
  machine.setFollower(follower)
  const keys = new KeyReads(core, index)
  const streams = streamsOfReplica({
    replica: core,
    append,
    keys: index,
    reads: keys,
    memory,
    takeMemory,
    timeMs,
    timelines,
  })
  const catalogue = new LeaderCatalogue(core, options)

  const isNeeded = (): boolean => follower.isWanted && siblingKeys?.exist() === true
  const stepParts = {
    replica: core,
    catalogue,
    staleTopicsRefusal: () => listeners.staleTopicsRefusal(),
    timeMs,
    memory,
    takeMemory,
    ids: ids.appends,
    jobs: ids.jobs,
    conditions: new KeyConditions({ ...keyed, keys: index, timelines, siblings: siblingKeys }),
    ties: new TimestampTies({ topic, partition, node: options.keys, timeMs, isNeeded }),
  }
  const admission = new Admission(core, APPEND_STEPS, stepParts, listeners)
  streams.leaderChanged()
  const losses = new LostRanges(core)
  return {
    topic,
    partition,
    machine,
    handle,
    core,
    catalogue,
    append,
    takeMemory,
    losses,
    ids,
    keys,
    keyIndex: follower,
    streams,
  }
}

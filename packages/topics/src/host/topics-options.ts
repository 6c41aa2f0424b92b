/** What a node gives its topics. */
import type { LogStore, SnapshotStores } from '@millrace/log-store'
import type { Clock, KnownLevel, NodeEvent, RaftNode } from '@millrace/raft-node'
import type { NodeInfo } from '../catalogue/catalogue-command.ts'
import type { StateStore } from '../checkpoints/state-store.ts'
import type { CompactionResources } from '../features/compaction/compaction.ts'
import type { KeyStore } from '../features/keys/key-store.ts'
import type { NodeFeaturesOptions } from '../features/node-features.ts'
import type { PartitionPeers } from '../features/partition-peers.ts'
import type { MemoryLevel } from '../memory/peer-memory.ts'
import type { BalanceTiming } from '../replicas/leader-balancer.ts'
import type { FinalMembersLookup } from '../replicas/left-replicas.ts'
import type { PeerCondition } from '../replicas/peer-conditions.ts'
import type { RebuildServices } from '../replicas/replica-rebuilder.ts'
import type { RetentionTiming } from '../retention/retention.ts'
import type { ClusterTime, NodeClocks } from '../time/cluster-time.ts'
import type { NotesFile } from '../time/record-ages.ts'

export interface TopicsOptions {
  readonly node: RaftNode
  readonly logStore: LogStore
  readonly stateStore: StateStore
  /**
   * Snapshots of the catalogue, whose log is trimmed up to them, and of partitions, for replicas that cannot catch up
   * from the log.
   */
  readonly snapshots: SnapshotStores
  /** Tables of the indexes by key. Default: in memory. */
  readonly keys?: KeyStore
  /** Default: kept files in memory. */
  readonly compaction?: Omit<CompactionResources, 'nodeId' | 'hasReserve' | 'fitsCopy'>
  readonly nodeId: number
  readonly clusterId: string
  /** Id of the data folder with which the node has joined; '' for one from the founding of the cluster. */
  readonly folder: string
  /** Nodes in the configuration file. The catalogue's leader registers them. */
  readonly nodes: readonly NodeInfo[]
  /** Called with the nodes that are new, or must be reached at another address from now on. */
  readonly onNodes: (nodes: readonly NodeInfo[]) => void
  /** Called at the start, and when an identity was created or revoked, or an account was revoked or readmitted. */
  readonly onIdentities: () => void
  /** The feature level that another node supports, if known. */
  readonly levelOf: (node: number) => KnownLevel | undefined
  /** Keeps the cluster at its feature level. */
  readonly holdFeatureLevel: boolean
  /** Called with the feature level of the cluster, at the start and when it rises. */
  readonly onFeatureLevel: (level: number) => void
  readonly clock: Pick<Clock, 'setTimer' | 'nextTurn'> & NodeClocks
  /** The clock for record timestamps, which is checked against the clocks of the other nodes. */
  readonly time: ClusterTime
  /** Persists the clock jumps and arrival times that determine record ages. Undefined on an in-memory node. */
  readonly ageNotes: NotesFile | undefined
  /**
   * Persists the Raft group id up to which this node has created its initial replicas. Each must be created exactly
   * once, even if its partition has since been reassigned, because no other node can bootstrap the group in its place.
   * Undefined on an in-memory node.
   */
  readonly groupNotes: NotesFile | undefined
  readonly timing: BalanceTiming & RetentionTiming
  /** Maximum scheduled records on this node, across all replicas. Default 1,500,000. */
  readonly scheduledRecordsMax?: number
  /** The limit of the node's {@link MemoryAccount}. Default: none. */
  readonly stateBytesMax?: number
  /** Asks how close another node is to its memory limit. Rejects if the node does not respond. */
  readonly peerMemoryLevel: (node: number) => Promise<MemoryLevel>
  /** RPCs to other partitions. Not called before `openTopics` has resolved. */
  readonly peers: PartitionPeers
  readonly onResultsStored?: NodeFeaturesOptions['onResultsStored']
  /** How far each responding node's clock is ahead of the local one, in ms. */
  readonly peerSkewsMs: () => Promise<readonly number[]>
  /** Asks whether another node may get leaderships and replicas. Rejects if the node does not respond. */
  readonly peerCondition: (node: number) => Promise<PeerCondition>
  /** Whether this node has been cut off from the catalogue or a running node for so long that it should not lead. */
  readonly isCutOff: () => boolean
  /** Fetches Raft memberships from their leaders. A moved replica is deleted only once they confirm its removal. */
  readonly groupMembers: FinalMembersLookup
  /** Default: unfit replicas stay closed. */
  readonly rebuilds?: RebuildServices & {
    /** Called once it is durable that the replica of the catalogue is unfit. Only a start of the node can rebuild it. */
    onCatalogueUnfit(): void
  }
  readonly log: (event: NodeEvent) => void
}

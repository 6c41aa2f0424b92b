/** One node: many Raft groups over one log store and one transport, in one turn loop. Implemented in raft-host.ts. */
import type { GroupLog, LogStore } from '@millrace/log-store'
import type { Clock } from '../base/clock.ts'
import type { NodeEvent } from '../base/node-event.ts'
import type { NodeTiming } from '../base/timing.ts'
import type { InboundLimits } from '../consensus/inbound-credit.ts'
import type { GroupFounding } from '../group/group-founding.ts'
import type { GroupHandle } from '../group/group-handle.ts'
import type { StateMachine } from '../group/state-machine.ts'
import type { Transport } from '../peers/transport.ts'
import type { WitnessOptions } from '../peers/witnesses.ts'
import type { RepairTraffic } from '../repair/repair-budget.ts'
import type { CreateCore } from '../replica/host-services.ts'
import type { SnapshotOptions } from '../snapshots/snapshot-options.ts'
import type { RunningTransfer, SnapshotTraffic } from '../snapshots/snapshot-sends.ts'
import type { BootstrapOptions } from './group-bootstrap.ts'

/** Supplies the timestamp and feature level for entries that this node creates as leader. */
export interface EntryTimes {
  /** Wall clock time in milliseconds. */
  nowMs(): number
  /** Whether every replica accepts an entry with an earlier timestamp than its predecessor. */
  mayGoBack(): boolean
  /** The feature level of the cluster, which each entry has in its header. Default: none. */
  level?(): number
}

/** Options of `createNode`. */
export interface NodeOptions {
  /** Id of this node, unique in the cluster. */
  readonly nodeId: number
  /** Stores the log, term and vote of each Raft group. */
  readonly logStore: LogStore
  /** Carries messages between this node and its peers. */
  readonly transport: Transport
  /** The source of time and timers. Default: the system's clock. */
  readonly clock?: Clock
  /** The source of entry timestamps. By default the wall clock of `clock`, and timestamps never decrease. */
  readonly entryTimes?: EntryTimes
  /** Uniform integer in [0, bound). */
  readonly randomInt?: (bound: number) => number
  /** Heartbeat interval and timeouts. Each omitted value has its default. */
  readonly timing?: NodeTiming
  /** Limits for entries that peers have sent and that are not durable yet. */
  readonly inbound?: InboundLimits
  /** When snapshots are taken and how fast they are sent. */
  readonly snapshots?: SnapshotOptions
  /**
   * Whether this node has durably recorded that a Raft group's bootstrap completed. It then reports the group as
   * existing, even if its replica is unused or lost. By default only the replica's log decides.
   */
  readonly isFounded?: (group: number) => boolean
  /**
   * Raft groups exempt from the node's limit on concurrent elections. Their first replica also gets a head start in the
   * first election. Default: none.
   */
  readonly urgentGroups?: readonly number[]
  /** @internal Default: nobody notices that the data folder has gone back. */
  readonly witnesses?: WitnessOptions
  /** Lets simulators observe the core or change its settings. Default: a plain `RaftGroup`. */
  readonly createCore?: CreateCore
  /**
   * Number of active Raft groups above which ticks are batched. Simulators lower it. Default:
   * `GROUPS_TICKED_SINGLY_MAX`.
   */
  readonly groupsTickedSinglyMax?: number
  /** Receives operational log events, such as a role change or a halt. */
  readonly log?: (event: NodeEvent) => void
}

/** Snapshot transfers of all Raft groups on a node, with traffic totals since the node started. */
export interface SnapshotActivity extends Readonly<SnapshotTraffic> {
  /** Number of outgoing snapshot transfers in progress. */
  readonly sending: number
  /** Number of outgoing snapshot transfers that are queued. */
  readonly waiting: number
  /** Progress of the running snapshot transfers. */
  readonly transfers: readonly RunningTransfer[]
}

/** Log repairs of all Raft groups on a node, with traffic totals since the node started. */
export interface RepairActivity extends Readonly<RepairTraffic> {
  /** Number of Raft groups whose log repair is running or queued. */
  readonly running: number
}

/** Elections in all Raft groups, since the start of the node. */
export interface ElectionActivity {
  /** Elections in which this node was a candidate. */
  readonly started: number
  /** Elections that made a replica on this node the leader. */
  readonly won: number
}

/** Runs replicas of many Raft groups over one log store and one transport. Created by `createNode`. */
export interface RaftNode {
  readonly nodeId: number
  /**
   * Bootstraps a Raft group together with its other nodes, which must all call this with the same arguments. Resolves
   * when every node has durably created its replica; then call `open`. Resumes an interrupted bootstrap.
   *
   * @throws FoundingError, with nothing changed, if a node already has the group, creates a different one with the same
   * id, or does not respond in time; MillraceError SHUTTING_DOWN; the reason of `options.signal`
   * @throws RangeError if this is not a founding node, or its election timeout is too short for `leaseReads`
   */
  bootstrap(founding: Omit<GroupFounding, 'nodeId'>, options?: BootstrapOptions): Promise<GroupLog>
  /** Runs the replica of `group` whose log the store holds. */
  open(group: number, machine: StateMachine): Promise<GroupHandle>
  /** Returns the local replica of a Raft group, or undefined if none is open. */
  group(group: number): GroupHandle | undefined
  /** Returns all open replicas. */
  groups(): readonly GroupHandle[]
  /** Stops the local replica of a Raft group. Its log stays until it is dropped from the store. */
  closeGroup(group: number): Promise<void>
  /** Whether this node has a connection to the peer. */
  isConnected(node: number): boolean
  /** Whether this node has recently observed the disk of `node` to be slow. False without measurements. */
  hasSlowDisk(node: number): boolean
  /** Reports this node's snapshots and their transfers. */
  snapshots(): SnapshotActivity
  /** Reports this node's repairs of damaged replicas. */
  repairs(): RepairActivity
  /** Reports the elections of this node's replicas. */
  elections(): ElectionActivity
  /**
   * Transfers leaderships, finishes writes, checkpoints, and closes the transport and the state machines, but not the
   * log store.
   */
  shutdown(): Promise<void>
}

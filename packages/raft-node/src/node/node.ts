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
import type { RepairTraffic } from '../repair/repair-budget.ts'
import type { CreateCore } from '../replica/host-services.ts'
import type { SnapshotOptions } from '../snapshots/snapshot-options.ts'
import type { RunningTransfer, SnapshotTraffic } from '../snapshots/snapshot-sends.ts'
import type { BootstrapOptions } from './group-bootstrap.ts'

/** What entries get in their headers where this node leads. */
export interface EntryTimes {
  /** Time of day, milliseconds. */
  nowMs(): number
  /** Every replica accepts an entry whose time is before that of the previous entry. */
  mayGoBack(): boolean
  /** The feature level of the cluster, which each entry has in its header. Default: none. */
  level?(): number
}

export interface NodeOptions {
  readonly nodeId: number
  readonly logStore: LogStore
  readonly transport: Transport
  readonly clock?: Clock
  /** Default: the wall clock of `clock`, and never back. */
  readonly entryTimes?: EntryTimes
  /** Uniform integer in [0, bound). */
  readonly randomInt?: (bound: number) => number
  readonly timing?: NodeTiming
  /** Limits for entries that peers have sent and that are not durable yet. */
  readonly inbound?: InboundLimits
  /** When snapshots are taken and how fast they are sent. */
  readonly snapshots?: SnapshotOptions
  /**
   * Whether the founding of a group is known to be over, because this node has noted that durably. Other nodes are then told that
   * it has the group, even if its replica is unused or lost. Default: as far as the log of the replica shows.
   */
  readonly isFounded?: (group: number) => boolean
  /**
   * A node runs a limited number of elections at a time. Those of these groups never wait for others, and the first
   * replica has a head start in their first election. Default: none.
   */
  readonly urgentGroups?: readonly number[]
  /** For simulators, which observe the core or change its settings. Default: a plain `RaftGroup`. */
  readonly createCore?: CreateCore
  /** For simulators, whose nodes have few groups. Default: `GROUPS_TICKED_SINGLY_MAX`. */
  readonly groupsTickedSinglyMax?: number
  /** Gets an event for each line of the log, for example a change of role or a halt. */
  readonly log?: (event: NodeEvent) => void
}

/** The snapshots of a node, over all groups; the traffic since its start. */
export interface SnapshotActivity extends Readonly<SnapshotTraffic> {
  /** Number of transfers to other nodes that are under way, and of those that wait. */
  readonly sending: number
  readonly waiting: number
  /** Progress of those under way. */
  readonly transfers: readonly RunningTransfer[]
}

/** Repairs of logs from other nodes, over all groups; the traffic since the start of the node. */
export interface RepairActivity extends Readonly<RepairTraffic> {
  /** Groups that repair their logs now, or wait for their turn. */
  readonly running: number
}

/** Elections in all groups, since the start of the node. */
export interface ElectionActivity {
  /** In which this node was a candidate. */
  readonly started: number
  readonly won: number
}

export interface RaftNode {
  readonly nodeId: number
  /**
   * Founds a group together with its other nodes, which have to call this too, with the same arguments.
   * Resolves when every one of them has its replica, durably; `open` it then. Continues a founding that was interrupted.
   *
   * @throws FoundingError with nothing changed, where this node or another one has the group already, where a node founds
   *   something else under its number, or where not all are there in time; MillraceError SHUTTING_DOWN; the reason of
   *   `options.signal`
   * @throws RangeError where this node is not among the founding ones, or its timing leaves no room for `leaseReads`
   */
  bootstrap(founding: Omit<GroupFounding, 'nodeId'>, options?: BootstrapOptions): Promise<GroupLog>
  /** Runs the replica of `group` whose log the store holds. */
  open(group: number, machine: StateMachine): Promise<GroupHandle>
  group(group: number): GroupHandle | undefined
  groups(): readonly GroupHandle[]
  /** Stops taking part in the group; its log stays until it is dropped from the store. */
  closeGroup(group: number): Promise<void>
  isConnected(node: number): boolean
  /** Whether the disk of that node is slow, as far as this node has seen lately; false also where it has not seen anything. */
  hasSlowDisk(node: number): boolean
  snapshots(): SnapshotActivity
  repairs(): RepairActivity
  elections(): ElectionActivity
  /** Hands leaderships away, finishes writes, checkpoints, closes transport and machines; not the log store. */
  shutdown(): Promise<void>
}

/** The node-wide services that a replica uses. */
import type { LogStore } from '@millrace/log-store'
import type { InitialState, RaftConfig, RaftGroup, RandomInt } from '@millrace/raft-core'
import type { Clock } from '../base/clock.ts'
import type { LeaseClock } from '../base/lease-clock.ts'
import type { NodeEvent } from '../base/node-event.ts'
import type { NodeTiming } from '../base/timing.ts'
import type { DiskSpeeds } from '../consensus/disk-speeds.ts'
import type { ElectionSlots } from '../consensus/election-slots.ts'
import type { InboundCredit } from '../consensus/inbound-credit.ts'
import type { Lateness } from '../consensus/lateness.ts'
import type { EntryTime } from '../consensus/log-tail.ts'
import type { EntryPayload } from '../group/entry-frame.ts'
import type { FrameAnswer, FrameRequest } from '../peers/frame-calls.ts'
import type { QuietPeers } from '../peers/quiet-peers.ts'
import type { StateAnswer, StateRequest } from '../peers/state-calls.ts'
import type { GroupMessage } from '../peers/transport.ts'
import type { Witnesses } from '../peers/witnesses.ts'
import type { RepairBudget } from '../repair/repair-budget.ts'
import type { SnapshotSends } from '../snapshots/snapshot-sends.ts'

export interface HostServices {
  readonly nodeId: number
  readonly clusterId: string
  readonly clock: Clock
  readonly leaseClock: LeaseClock
  /** The timestamp and feature level for a leader's new entries. */
  readonly entryTime: () => EntryTime
  readonly randomInt: RandomInt
  readonly timing: Required<NodeTiming>
  readonly snapshots: SnapshotSends
  readonly repairs: RepairBudget
  /** Election counts of all Raft groups since the node started. */
  readonly elections: { started: number; won: number }
  readonly electionSlots: ElectionSlots
  readonly lateness: Lateness
  /** Raft groups exempt from the limit on concurrent elections. */
  readonly urgentGroups: readonly number[]
  /** The cluster's feature level, or this version's if the application tracks none. */
  featureLevel(): number
  fetchFrames(node: number, request: FrameRequest): Promise<FrameAnswer>
  fetchState(node: number, request: StateRequest): Promise<StateAnswer>
  readonly store: LogStore
  readonly disks: DiskSpeeds
  readonly createCore?: CreateCore | undefined
  readonly inbound: InboundCredit
  /** Node-level heartbeats. Undefined if the election timeout is too short for quiescence. */
  readonly quiet: QuietPeers | undefined
  /** Undefined if no peers witness the data folder. */
  readonly witnesses: Witnesses | undefined
  /** Registers a node's peer address with the transport. */
  reach(node: number, address: string): void
  isConnected(node: number): boolean
  /** Whether the process of `node` has died, and the node has not reconnected since. */
  isGone(node: number): boolean
  /** Queues a message to be sent at the end of this turn. */
  post(toNode: number, message: GroupMessage): void
  report(event: NodeEvent): void
}

/** Creates the Raft core of a replica. */
export type CreateCore = (
  group: number,
  config: RaftConfig,
  initial: InitialState<EntryPayload>,
  randomInt: RandomInt,
) => RaftGroup<EntryPayload>

/** What a group may ask of the node that it runs on. */
import type { LogStore } from '@millrace/log-store'
import type { InitialState, RaftConfig, RaftGroup, RandomInt } from '@millrace/raft-core'
import type { Clock } from '../base/clock.ts'
import type { LeaseClock } from '../base/lease-clock.ts'
import type { NodeEvent } from '../base/node-event.ts'
import type { NodeTiming } from '../base/timing.ts'
import type { DiskSpeeds } from '../consensus/disk-speeds.ts'
import type { ElectionPlaces } from '../consensus/election-places.ts'
import type { InboundCredit } from '../consensus/inbound-credit.ts'
import type { EntryTime } from '../consensus/log-tail.ts'
import type { EntryPayload } from '../group/entry-frame.ts'
import type { FrameAnswer, FrameRequest } from '../peers/frame-calls.ts'
import type { QuietPeers } from '../peers/quiet-peers.ts'
import type { StateAnswer, StateRequest } from '../peers/state-calls.ts'
import type { GroupMessage } from '../peers/transport.ts'
import type { RepairBudget } from '../repair/repair-budget.ts'
import type { SnapshotSends } from '../snapshots/snapshot-sends.ts'

export interface HostServices {
  readonly nodeId: number
  readonly clock: Clock
  readonly leaseClock: LeaseClock
  /** What the entries of one write are stamped with where this replica leads. */
  readonly entryTime: () => EntryTime
  readonly randomInt: RandomInt
  readonly timing: Required<NodeTiming>
  readonly snapshots: SnapshotSends
  readonly repairs: RepairBudget
  /** Of all groups, since the start of the node. */
  readonly elections: { started: number; won: number }
  readonly electionPlaces: ElectionPlaces
  /** @see NodeOptions.urgentGroups */
  readonly urgentGroups: readonly number[]
  /** @see Transport.fetchFrames */
  fetchFrames(node: number, request: FrameRequest): Promise<FrameAnswer>
  /** @see Transport.fetchState */
  fetchState(node: number, request: StateRequest): Promise<StateAnswer>
  readonly store: LogStore
  readonly disks: DiskSpeeds
  readonly createCore?: CreateCore | undefined
  readonly inbound: InboundCredit
  /** Undefined: the timing leaves no room for quiet groups. */
  readonly quiet: QuietPeers | undefined
  /** Peers reach a node at this address. */
  reach(node: number, address: string): void
  isConnected(node: number): boolean
  /** The process that ran as `node` is gone, and no other has connected as that node since. */
  isGone(node: number): boolean
  /** Into the outbox of this turn. */
  post(toNode: number, message: GroupMessage): void
  report(event: NodeEvent): void
}

/** Makes the core of a group's replica. */
export type CreateCore = (
  group: number,
  config: RaftConfig,
  initial: InitialState<EntryPayload>,
  randomInt: RandomInt,
) => RaftGroup<EntryPayload>

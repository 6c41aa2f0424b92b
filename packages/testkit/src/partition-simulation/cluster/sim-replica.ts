/**
 * One replica of a partition, from the start of its node to its crash: the product's `HostedPartition` over a real log, and
 * the `GroupHandle` that stands for raft-node.
 */
import type { GroupLog } from '@millrace/log-store'
import { MemorySnapshotStore } from '@millrace/log-store/memory'
import type { GroupHandle, GroupObserver, GroupStatus, ProposalWaiter, ProposeResult } from '@millrace/raft-node'
import { type Frame, type FrameBody, MillraceError } from '@millrace/record'
import type {
  ConsumerHost,
  HostedPartition,
  MemoryStateStore,
  PartitionMachine,
  ResultsHost,
  ScheduleHost,
} from '@millrace/topics/partitions'
import { isFoldEntry } from '@millrace/topics/partitions'
import { BIRTH, positionAfter, type Stamp, sealAfter } from './frames.ts'
import type { SimPartition } from './sim-partition.ts'
import type { SimProcess } from './sim-process.ts'
import { assertEqual, newMachine } from './witness.ts'
import type { World } from './world.ts'

/** What a replica has on the disk of its node. */
export interface ReplicaFiles {
  readonly log: GroupLog
  readonly stateStore: MemoryStateStore
}

/** The longest pause before the leader offers a snapshot to a replica without state. */
const SNAPSHOT_OFFER_MS = 1_500
const VOTERS = { voters: [1, 2, 3], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false, places: [] }

export class SimReplica implements GroupHandle {
  readonly group: number
  readonly log: GroupLog
  readonly partition: SimPartition
  readonly process: SimProcess
  readonly machine: PartitionMachine
  readonly replica: HostedPartition
  /** What it has proposed in its last term as a leader. */
  readonly uncommitted: Frame[] = []
  term: number = BIRTH.term
  leaderNode = 0
  /** True from a start without state until a snapshot is installed. The replica neither applies entries nor leads meanwhile. */
  awaitsSnapshot = false
  readonly #world: World
  readonly #stateStore: MemoryStateStore
  readonly #observers = new Set<GroupObserver>()
  readonly #waiters: { readonly frame: Frame; readonly waiter: ProposalWaiter }[] = []
  /** `starting`: it has won an election, and has not applied the first entry of its term. */
  #role: 'follower' | 'starting' | 'leader' = 'follower'
  #commit: number
  #hasStoredFold = false
  constructor(world: World, partition: SimPartition, process: SimProcess, { log, stateStore }: ReplicaFiles) {
    const { group, base } = log
    this.#world = world
    this.group = group
    this.log = log
    this.partition = partition
    this.process = process
    this.#stateStore = stateStore
    this.#commit = base.index
    const stored = stateStore.load(group)
    this.machine = newMachine(world, { group, stateStore, stored, base, snapshotStore: new MemorySnapshotStore() })
    this.replica = process.open(partition, this.machine, this)
  }

  get leading(): boolean {
    return this.#role === 'leader' && this.process.isUp
  }

  get isFollower(): boolean {
    return this.#role === 'follower'
  }

  /** Whether its checkpoint has the rule of a fold. */
  get hasStoredFold(): boolean {
    this.#hasStoredFold ||= this.#stateStore.load(this.group)?.entries.some(({ key }) => isFoldEntry(key)) === true
    return this.#hasStoredFold
  }

  get consumers(): ConsumerHost {
    return this.replica.groups.host
  }

  get schedules(): ScheduleHost {
    return this.replica.schedules
  }

  get results(): ResultsHost {
    return this.replica.results
  }

  stamp(): Stamp {
    return { group: this.group, term: this.term, timeMs: this.process.timeMs(), level: this.process.level.current }
  }

  propose(body: FrameBody, waiter: ProposalWaiter): ProposeResult {
    if (!this.leading)
      return { type: 'dropped', reason: this.#role === 'starting' ? 'starting' : 'notLeader', message: 'not leading' }
    if (this.#world.nowMs < this.partition.throttledUntilMs)
      return { type: 'dropped', reason: 'uncommittedBytesMax', message: 'too much is under way' }
    if (!this.process.hasSpace && this.machine.contentOf(body) === 'data')
      return { type: 'dropped', reason: 'diskFull', message: 'the disk is nearly full' }
    const frame = sealAfter(this.log.end, body, this.stamp())
    this.log.write({ frames: [frame], commit: this.#commit }, () => undefined)
    this.uncommitted.push(frame)
    this.#waiters.push({ frame, waiter })
    this.partition.proposed(this, frame)
    const { index, term, baseOffset } = frame.header
    return { type: 'accepted', index, term, baseOffset }
  }

  elected(term: number): void {
    this.#stopLeading()
    this.uncommitted.length = 0
    this.#role = 'starting'
    this.#hear(this.process.id, term)
  }

  /** Applies the first entry of its term, and takes proposals. */
  start(): void {
    this.catchUp()
    this.#role = 'leader'
    this.machine.leadership({ type: 'started', term: this.term, nextOffset: this.log.end.nextOffset })
    this.#notify()
  }

  /** Learns that another replica leads, and sometimes not in time what has become of its proposals. */
  stepDown(): void {
    if (this.isFollower || !this.process.isUp) return
    this.#stopLeading()
    this.#hear(0, this.term)
    if (this.#world.random.chance(0.3)) this.#expire()
    this.catchUp()
  }

  /** Stores and applies all that is committed. */
  catchUp(): void {
    if (this.awaitsSnapshot) return
    const { partition, machine } = this
    const missing = partition.framesAfter(this.#commit).filter(frame => !this.#has(frame))
    this.#commit = partition.commit
    if (missing.length > 0) this.log.write({ frames: missing, commit: this.#commit }, () => undefined)
    for (const { first, last, givenUpAt } of partition.lostRanges) {
      if (last.index <= machine.applied.index) continue
      this.#apply(partition.framesAfter(machine.applied.index).filter(({ header }) => header.index < first))
      machine.passLost(last, givenUpAt)
    }
    this.#apply(partition.framesAfter(machine.applied.index))
    const { process, term } = partition.leader
    if (this.isFollower && (this.term !== term || this.leaderNode === 0)) this.#hear(process.id, term)
  }

  /** Takes a snapshot of another replica in place of its state and its log. Only on a follower. */
  async restoreFrom(source: SimReplica): Promise<void> {
    // A leader that was just elected may not have any state yet.
    if (source.machine.applied.index === 0) source.catchUp()
    const { base } = source.log
    const view = source.machine.snapshots!.view()
    this.#expire()
    await this.machine.snapshots!.restore({ ...base, contentBytes: 1, contentChecksum: 0 }, view.content())
    await this.log.reset(base)
    this.#commit = base.index
    this.awaitsSnapshot = false
    this.#world.count('snapshots')
    this.catchUp()
  }

  /** Offers the leader's snapshot as raft-node does: the follower prepares for it first, and may refuse it. */
  async offerSnapshot(): Promise<void> {
    const { partition } = this
    const { leader } = partition
    const { base } = leader.log
    // Raft never moves the base of a log back, and the index by key relies on that.
    const isUsable = (): boolean => leader.leading && base.index >= this.log.base.index
    if (!isUsable()) return
    const info = { ...base, contentBytes: 1, contentChecksum: 0 }
    const [prepared] = await Promise.allSettled([
      this.machine.snapshots!.prepare!(info, leader.machine.snapshots!.view().content()),
    ])
    const isCurrent = leader === partition.leader && isUsable() && leader.log.base.index === base.index
    if (prepared.status === 'rejected') this.#world.count('refused snapshots')
    else if (isCurrent && this.isFollower && this.process.isUp) await this.restoreFrom(leader)
  }

  /** Runs the replica without its state until it accepts a snapshot, for which it may have to copy kept files. */
  async awaitSnapshot(): Promise<void> {
    this.awaitsSnapshot = true
    this.#world.count('starts without state')
    while (this.awaitsSnapshot && this.process.isUp) {
      await this.#world.sleep(this.#world.random.between(1, SNAPSHOT_OFFER_MS))
      if (this.awaitsSnapshot && this.process.isUp) await this.offerSnapshot()
    }
  }

  /** Writes a checkpoint, and reads it back. */
  async checkpoint(): Promise<void> {
    const { group, machine } = this
    if (this.awaitsSnapshot) return
    await machine.checkpoint()
    const stored = this.#stateStore.load(group)
    if (stored?.applied.index === machine.applied.index)
      assertEqual(machine, newMachine(this.#world, { group, stored }), 'a checkpoint holds the state')
  }

  async trimLog(index: number): Promise<number> {
    const { log } = this
    if (index <= log.base.index) return log.base.index
    // Compaction must not rely on a checkpoint that raft-node would skip.
    const isCovered =
      this.replica.core.kept.isActive && index <= (this.#stateStore.load(this.group)?.applied.index ?? 0)
    if (!isCovered) await this.checkpoint().catch(error => this.#world.fail(error))
    const [frame] = log.readCached(index, index + 1, 1) ?? []
    if (frame !== undefined) await log.trimPrefix({ ...BIRTH, ...positionAfter(frame) })
    this.#world.count('trims')
    return log.base.index
  }

  /** Only a leader asks, which has applied everything that is committed. */
  async readIndex(): Promise<number> {
    await this.#world.sleep(this.#world.random.between(1, 5))
    if (this.leading && this.partition.leader === this) return this.#commit
    throw new MillraceError('NO_LEADER', 'no majority confirms this leader')
  }

  async waitApplied(): Promise<void> {}

  status(): GroupStatus {
    return {
      group: this.group,
      replica: this.process.id,
      role: this.isFollower ? 'follower' : 'leader',
      term: this.term,
      leaderNode: this.leaderNode,
      commit: this.#commit,
      applied: this.machine.applied.index,
      lastIndex: this.log.end.index,
      configuration: VOTERS,
      configurationIndex: BIRTH.configurationIndex,
      membersFinal: true,
      followers: [],
    }
  }

  observe(observer: GroupObserver): () => void {
    this.#observers.add(observer)
    return () => this.#observers.delete(observer)
  }

  readonly proposeChange: () => never = notSimulated
  readonly verifyLeader: () => never = notSimulated
  readonly leaseRead: () => never = notSimulated
  readonly transferLeadership: () => never = notSimulated
  readonly holdCommit: () => never = notSimulated
  readonly retainLog: () => never = notSimulated
  readonly takeSnapshot: () => never = notSimulated
  readonly giveUpDamage: () => never = notSimulated

  #apply(frames: readonly Frame[]): void {
    if (frames.length === 0) return
    const results = this.machine.apply(frames)
    const waiters = this.#waiters
    for (const [i, frame] of frames.entries()) {
      while (waiters.length > 0 && waiters[0]!.frame.header.term < frame.header.term)
        waiters.shift()!.waiter.failed('not_stored', 'another entry was committed in its place')
      if (waiters[0]?.frame === frame) waiters.shift()!.waiter.applied(frame, results?.[i])
    }
  }

  #has({ header }: Frame): boolean {
    const [own] = this.log.readCached(header.index, header.index + 1, 1) ?? []
    return own?.header.term === header.term
  }

  #stopLeading(): void {
    const wasLeading = this.#role === 'leader'
    this.#role = 'follower'
    if (wasLeading) this.machine.leadership({ type: 'stopped' })
  }

  #expire(): void {
    for (const { waiter } of this.#waiters.splice(0)) waiter.failed('unknown', 'another node leads')
  }

  #hear(leaderNode: number, term: number): void {
    this.leaderNode = leaderNode
    this.term = term
    this.#notify()
  }

  #notify(): void {
    for (const observer of this.#observers) observer({ type: 'leader' })
  }
}

function notSimulated(): never {
  throw new Error('partitions do not call this method of their Raft group')
}

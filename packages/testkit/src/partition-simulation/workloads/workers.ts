/**
 * A consumer group with members in every partition. They block, crash, leave and lose their connections, and their handlers
 * fail. An operator seeks, takes records back and releases parked ones. Once faults are over, every record must get settled.
 */
import type { HandledAs } from '@millrace/client/member'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import type { CompactionChecks } from '../checks/compaction-checks.ts'
import { changeOf, GroupChecks } from '../checks/group-checks.ts'
import { KeyLimitChecks } from '../checks/key-limit-checks.ts'
import { MovedKeyChecks } from '../checks/moved-key-checks.ts'
import { RemovedRecords } from '../checks/removed-records.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { OTHER_TOPIC } from '../cluster/sim-process.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import type { Acknowledgements } from './acknowledgements.ts'
import type { MemberResults } from './member.ts'
import { Member } from './member.ts'
import type { Workload } from './workload.ts'

export type WorkersFault =
  | 'blocked member'
  | 'short block'
  | 'frozen member'
  | 'ended member'
  | 'broken connection'
  | 'seek'
  | 'taken back'
  | 'cancelled record'
  | 'unheard cancel'
  | 'dropped records'
  | 'removed open records'

export interface WorkersPlan {
  /** In a partition, at most. */
  readonly members: number
  /** One is drawn at a time, so a name that is there twice occurs twice as often. */
  readonly faults: readonly WorkersFault[]
  readonly faultPauseMs: number
  /** How handlers end that do not succeed. */
  readonly failures: readonly HandledAs[]
  /** Whether some handlers take seconds. Then no record may wait behind them while another handler is idle. */
  readonly hasSlowHandlers: boolean
  /** As for {@link MovedKeyChecks}. */
  readonly isOrderly: boolean
  /** Absent: the group has the order `key`, and no limits. */
  readonly keyLimits?: Pick<ConsumerGroupInfo, 'order' | 'keyConcurrency' | 'keyRatePerSecond'>
  /** Absent: handlers have no results. */
  readonly results?: Pick<Acknowledgements, 'at'>
  /** Between two visits of the operator, at most. */
  readonly operatorMs?: number
  /** Whether, while there are faults, a parked record is released only when another partition hands out its key. */
  readonly releasesBusyKeys?: boolean
  /** Returns the history of the only partition. Absent: the topic is not compacted and has no erasures. */
  readonly compaction?: () => CompactionChecks
}

const SETTINGS = { attemptsMax: 1_000, backoffMinMs: 20, backoffMaxMs: 200, deathsMax: 3, isPaused: false }
const IDLE_CHECK_MS = 400
const OPERATOR_MS = 2_000

export class Workers implements Workload {
  /** Whether the operator leaves a parked record alone for now. */
  keepsParked: (partition: SimPartition, offset: number) => boolean = () => false
  readonly #cluster: SimCluster
  readonly #plan: WorkersPlan
  readonly #group: ConsumerGroupInfo
  /** By partition. */
  readonly #checks: GroupChecks[] = []
  readonly #results: (MemberResults | undefined)[] = []
  #removed: RemovedRecords | undefined
  #members = 0
  #mayPause = false
  /** For each partition the records that have to be settled. Records that repeat go on coming after them. */
  #ends: readonly number[] | undefined

  constructor(cluster: SimCluster, plan: WorkersPlan) {
    const { world } = cluster
    this.#cluster = cluster
    this.#plan = plan
    const deadLetters = cluster.settings.deadLetters && { topic: OTHER_TOPIC, ...cluster.settings.deadLetters }
    this.#group = cluster.createGroup({ name: 'workers', order: 'key', ...SETTINGS, ...plan.keyLimits, deadLetters })
    const limitChecks = new KeyLimitChecks(cluster, this.#group)
    if (plan.keyLimits !== undefined) cluster.onCommitted.push(committed => limitChecks.committed(committed))
    else new MovedKeyChecks(cluster, this.#group.id, plan.isOrderly)
    cluster.onPartition.push(partition => this.#begin(partition))
    cluster.onCommitted.push(committed => this.#checks[committed.partition.number]!.committed(committed))
    cluster.onCommitted.push(committed => this.#removed?.committed(committed))
    if (plan.releasesBusyKeys) cluster.onCommitted.push(committed => this.#releaseBusyKeys(committed))
    world.repeat(plan.faultPauseMs, () => world.hasFaults && this.#injectFault(world.random.pick(plan.faults)))
  }

  get group(): ConsumerGroupInfo {
    return this.#group
  }

  /** Lets handlers pause keys. Somebody must resume them. */
  allowPauses(): void {
    this.#mayPause = true
  }

  unfinished(): string | undefined {
    this.#ends ??= this.#cluster.partitions.map(({ records }) => records.length)
    for (const [partition, { state, members }] of this.#checks.entries()) {
      if (state === undefined) return `the group has not begun in partition ${partition}`
      const open = Array.from({ length: this.#ends[partition]! }).findIndex((_, offset) => !state.isSettled(offset))
      if (open >= 0) return `record ${open} of partition ${partition} is not settled`
      this.#removed?.checkEnded(this.#ends[partition]!)
      // One that was given up finds out when it goes on.
      if ([...members.values()].some(({ isUp, isAwake }) => isUp && !isAwake)) return 'a member is blocked'
    }
    return undefined
  }

  #begin(partition: SimPartition): void {
    const { world } = this.#cluster
    const history = this.#plan.compaction?.()
    this.#removed = history && new RemovedRecords(world, partition, this.#group.id, history)
    const checks = new GroupChecks(world, partition, this.#group, this.#removed)
    this.#checks.push(checks)
    this.#results.push(this.#plan.results?.at(partition, this.#group))
    for (let i = world.random.between(1, this.#plan.members); i > 0; i--) this.#addMember(partition)
    // Records beyond a small window wait until the leader has deferred the earlier ones.
    if (this.#plan.hasSlowHandlers) world.repeat(IDLE_CHECK_MS, () => this.#mayPause || checks.checkIdle())
    world.repeat(this.#plan.operatorMs ?? OPERATOR_MS, () => this.#tidyUp(partition, checks))
  }

  /** Releases parked records. Where handlers are fast, waiting for a member that is gone would be most of the run. */
  #tidyUp(partition: SimPartition, { state, members }: GroupChecks): void {
    if (state === undefined || (this.#plan.releasesBusyKeys && this.#cluster.world.hasFaults)) return
    this.#releaseParked(partition, false)
    if (this.#cluster.world.hasFaults || this.#plan.hasSlowHandlers) return
    const gone = [...state.handOuts.values()].find(({ member }) => !members.get(member)!.isUp)
    if (gone !== undefined) this.#takeBack(partition, gone.member)
  }

  #releaseBusyKeys(committed: Committed): void {
    const started = changeOf(committed, this.#group.id)?.effect.started ?? []
    const locks = started.flatMap(({ records }) => Array.from(records.values(), ({ lock }) => lock))
    for (const other of this.#cluster.partitions)
      if (other !== committed.partition) this.#releaseParked(other, false, locks)
  }

  /** @param locks of the keys whose records are released; absent: all */
  #releaseParked(partition: SimPartition, drop: boolean, locks?: readonly number[]): void {
    const parked = [...(this.#checks[partition.number]!.state?.listed ?? [])].filter(
      ([offset, { dueMs }]) => dueMs === undefined && (locks?.includes(partition.records[offset]!.lock) ?? true),
    )
    const offsets = parked
      .flatMap(([offset]) => (this.keepsParked(partition, offset) ? [] : offset))
      .sort((a, b) => a - b)
    if (offsets.length > 0) this.#operate(partition, to => to.consumers.release(this.#group, { offsets, drop }))
  }

  #addMember(partition: SimPartition): void {
    const { world } = this.#cluster
    const observer = this.#checks[partition.number]!
    const member = new Member(world, ++this.#members, {
      group: this.#group,
      observer,
      readsRecords: this.#removed !== undefined,
      results: this.#results[partition.number],
      leader: () => this.#cluster.addressed(partition),
      keyToPause: offset => (this.#mayPause && world.random.chance(0.3) ? partition.records[offset]!.key : undefined),
      handlingMs: offset => this.#handlingMs(offset),
      result: () => (world.hasFaults && world.random.chance(0.15) ? world.random.pick(this.#plan.failures) : 'done'),
    })
    observer.members.set(member.id, member)
  }

  /** Mostly short. Behind a long one, records wait for a handler, and now and then several long ones follow each other. */
  #handlingMs(offset: number): number {
    const { random, hasFaults } = this.#cluster.world
    if (!hasFaults) return random.int(60)
    if (!this.#plan.hasSlowHandlers) return random.int(random.chance(0.05) ? 2_000 : 60)
    if (offset % 40 > 33) return 2_000 + random.int(5_000)
    return random.int(random.chance(0.03) ? (random.chance(0.3) ? 15_000 : 2_500) : 60)
  }

  #operate({ number }: SimPartition, run: (replica: SimReplica) => Promise<unknown>): void {
    this.#cluster.call(number, run).catch(ignoreRefusal)
  }

  #injectFault(fault: WorkersFault): void {
    const { world, partitions } = this.#cluster
    const { random } = world
    const partition = random.pick(partitions)
    const { members } = this.#checks[partition.number]!
    const member = random.pick([...members.values()].filter(({ isUp }) => isUp))
    world.trace?.(`${fault}: partition ${partition.number}, member ${member.id}`)
    const faults: Record<WorkersFault, () => void> = {
      'blocked member': () => member.block(50 + random.int(5_000)),
      'short block': () => member.block(random.int(600)),
      'frozen member': () => member.block(random.chance(0.3) ? 50_000 : 5_000),
      'ended member': () => {
        member.end(random.chance(0.5))
        this.#addMember(partition)
      },
      'broken connection': () => member.breakConnection(random.chance(0.3) ? 20_000 : 100),
      'unheard cancel': () => void this.#cancelUnheard(partition, member),
      seek: () => this.#seek(random.chance(0.5) ? partitions : [partition]),
      'taken back': () => this.#takeBack(partition, member.id),
      'cancelled record': () => this.#cancel(partition),
      'dropped records': () => this.#releaseParked(partition, true),
      'removed open records': () => void this.#removeOpen(partition, member.id),
    }
    faults[fault]()
  }

  #takeBack(partition: SimPartition, member: number): void {
    this.#operate(partition, to => {
      this.#checks[partition.number]!.robbedMs.set(member, this.#cluster.world.nowMs)
      return to.consumers.takeBack(this.#group, { member })
    })
  }

  #cancel(partition: SimPartition): void {
    const offset = (this.#checks[partition.number]!.state?.firstUnsettled ?? 0) + this.#cluster.world.random.int(3)
    this.#operate(partition, to => to.consumers.cancel(this.#group, offset))
  }

  /** Cancels a record of the member while the member's connection loses the leader's messages. */
  async #cancelUnheard(partition: SimPartition, member: Member): Promise<void> {
    const { world } = this.#cluster
    const stallMs = world.random.int(2_000)
    member.stallConnection(stallMs)
    await world.sleep(world.random.int(stallMs + 1))
    const handOuts = [...(this.#checks[partition.number]!.state?.handOuts.values() ?? [])]
    const offset = handOuts.find(handOut => handOut.member === member.id)?.records.offsets()[0]
    if (offset !== undefined) this.#operate(partition, to => to.consumers.cancel(this.#group, offset))
  }

  /** Retention reaches records that are handled now, or that are just being handed out again. */
  async #removeOpen(partition: SimPartition, member: number): Promise<void> {
    const { world } = this.#cluster
    if (world.random.chance(0.5)) this.#takeBack(partition, member)
    await world.sleep(world.random.int(10))
    const offset = (this.#checks[partition.number]!.state?.cursor ?? 0) + world.random.int(4)
    this.#operate(partition, ({ replica }) => replica.core.startLogAt(Math.min(replica.core.highWatermark, offset)))
  }

  /** Partitions are moved one by one. */
  #seek(partitions: readonly SimPartition[]): void {
    const { world } = this.#cluster
    const toStart = world.random.chance(0.4)
    for (const partition of partitions) {
      const offset = toStart ? 0 : world.random.int(partition.records.length + 1)
      // A seek to a time keeps any backlog, and one with `skip` keeps none.
      const keepsOpen = world.random.chance(0.5)
      const seek = ({ consumers }: SimReplica): Promise<void> =>
        consumers.seek(this.#group, offset, { keepsOpen: keepsOpen && consumers.keepsParked })
      world.after(world.random.int(300), () => this.#operate(partition, seek))
    }
  }
}

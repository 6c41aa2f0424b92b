/** What a node keeps over restarts: its clock, which may be wrong, its catalogue and its files. */
import { MemoryLogStore } from '@millrace/log-store/memory'
import { CatalogueState, MemoryKeptStore, MemoryKeyStore, MemoryStateStore } from '@millrace/topics/partitions'
import { BIRTH } from './frames.ts'
import type { SimPartition } from './sim-partition.ts'
import { type Peers, SimProcess } from './sim-process.ts'
import { SimReplica } from './sim-replica.ts'
import type { World } from './world.ts'

/** A log begins a new segment at this size. */
export const SEGMENT_BYTES_MAX = 1_000

export class SimNode {
  readonly id: number
  readonly catalogue: CatalogueState = new CatalogueState(undefined, () => undefined)
  readonly keyStore: MemoryKeyStore
  readonly keptStore: MemoryKeptStore = new MemoryKeptStore()
  readonly diskMs: number
  /** How far its clock is ahead of the real time. */
  aheadMs: number
  process: SimProcess
  readonly #world: World
  readonly #peers: Peers
  readonly #logStore = new MemoryLogStore({ schedule: queueMicrotask, segmentBytesMax: SEGMENT_BYTES_MAX })
  readonly #stateStore = new MemoryStateStore()

  constructor(world: World, id: number, peers: Peers, aheadMs: number, diskMs: number) {
    this.#world = world
    this.id = id
    this.aheadMs = aheadMs
    this.diskMs = diskMs
    this.keyStore = new MemoryKeyStore([world.seed, id])
    this.#peers = peers
    this.process = new SimProcess(world, this, peers)
  }

  async create(partition: SimPartition): Promise<void> {
    await this.#logStore.create(partition.group, { replicaId: this.id, base: BIRTH })
    this.#open(partition)
  }

  /**
   * Starts after a crash. A replica whose checkpoint is lost replays its log, or takes a snapshot if that was trimmed.
   *
   * @param partitions other nodes lead all of them
   */
  async restart(partitions: readonly SimPartition[]): Promise<void> {
    const { random } = this.#world
    this.process = new SimProcess(this.#world, this, this.#peers)
    for (const partition of partitions) {
      // An election needs a follower that has its state.
      const isLost = random.chance(0.3) && ![...partition.replicas.values()].some(each => each.awaitsSnapshot)
      if (isLost) await this.#stateStore.drop(partition.group)
      const replica = this.#open(partition)
      if (replica.machine.isStateMissing && partition.state.fold.end > 0) void replica.awaitSnapshot()
      else if (replica.machine.isStateMissing) await replica.restoreFrom(partition.leader)
      else {
        this.#world.count(replica.machine.restoredIndex === 0 ? 'starts from a log' : 'starts from a checkpoint')
        replica.catchUp()
      }
    }
  }

  #open(partition: SimPartition): SimReplica {
    const log = this.process.disk.log(this.#logStore.groups().find(({ group }) => group === partition.group)!)
    const replica = new SimReplica(this.#world, partition, this.process, { log, stateStore: this.#stateStore })
    partition.replicas.set(this.id, replica)
    return replica
  }
}

/**
 * A group of Kafka clients that commits its position in each partition, mostly forward. Now and then a member of an earlier
 * generation commits as well.
 */
import type { ConsumerGroupInfo, GroupCommit } from '@millrace/topics/consumers'
import { invariant } from '../../simulation/invariants/violation.ts'
import { changeOf } from '../checks/group-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { SimPartition } from '../cluster/sim-partition.ts'
import type { Workload } from './workload.ts'

const SETTINGS = { attemptsMax: 1, backoffMinMs: 20, backoffMaxMs: 200, deathsMax: 3, isPaused: false }
const PAUSE_MS = 1_500

/** A position that a member was told is committed. */
interface Confirmed extends GroupCommit {
  /** Lost ranges of the partition at that time: with a later one it forgets its generations. */
  readonly losses: number
}

export class KafkaPositions implements Workload {
  readonly #cluster: SimCluster
  readonly #group: ConsumerGroupInfo
  /** Where a flow has cancelled jobs, which moves the group. */
  readonly #moved = new Set<SimPartition>()
  #running = 0

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    this.#group = cluster.createGroup({ name: 'kafka', order: 'none', ...SETTINGS })
    cluster.onPartition.push(partition => void this.#run(partition))
    cluster.onCommitted.push(committed => {
      if (changeOf(committed, this.#group.id)?.change.cancels?.length) this.#moved.add(committed.partition)
    })
  }

  get group(): ConsumerGroupInfo {
    return this.#group
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? undefined : `${this.#running} members wait for a commit`
  }

  async #run(partition: SimPartition): Promise<void> {
    const { world } = this.#cluster
    const { random } = world
    let generation = 1
    this.#running++
    while (world.hasFaults) {
      if (random.chance(0.3)) generation++
      const offset = Math.max(0, partition.records.length - random.int(random.chance(0.2) ? 20 : 3))
      const confirmed = await this.#commit(partition, { offset, metadata: `at ${world.nowMs}`, term: 1, generation })
      if (random.chance(0.3)) await this.#commitLate(partition, confirmed)
      await world.sleep(random.int(PAUSE_MS))
      if (partition.lostRanges.length === confirmed.losses && !this.#moved.has(partition))
        this.#checkPosition(partition, confirmed)
    }
    this.#running--
  }

  /** Asks until it is answered. */
  async #commit(partition: SimPartition, position: GroupCommit): Promise<Confirmed> {
    const { world } = this.#cluster
    for (; ; await world.sleep(world.random.between(20, 120))) {
      const confirmed = await this.#cluster
        .call(partition.number, async to => {
          const losses = partition.lostRanges.length
          return { isCounted: await to.consumers.commit(this.#group, position), losses }
        })
        .catch(ignoreRefusal)
      if (confirmed === undefined) continue
      invariant(confirmed.isCounted, 'a commit of the newest generation counts', () => JSON.stringify(position))
      world.count('Kafka positions')
      return { ...position, losses: confirmed.losses }
    }
  }

  async #commitLate(partition: SimPartition, { term, generation, losses }: Confirmed): Promise<void> {
    const position = { offset: 0, metadata: 'late', term, generation: generation - 1 }
    const isCounted = await this.#cluster
      .call(partition.number, to => to.consumers.commit(this.#group, position))
      .catch(ignoreRefusal)
    const mayCount = partition.lostRanges.length > losses
    invariant(mayCount || !isCounted, 'a commit of an earlier generation does not count', () => `${generation - 1}`)
  }

  #checkPosition({ state, number }: SimPartition, { offset, metadata }: Confirmed): void {
    const found = state.consumers.get(this.#group.id)?.kafka.committed
    const isThere = found?.offset === offset && found.metadata === metadata
    invariant(isThere, 'a group is where its member was told', () => {
      return `partition ${number}: ${JSON.stringify(found)}, not ${offset} ${metadata}`
    })
  }
}

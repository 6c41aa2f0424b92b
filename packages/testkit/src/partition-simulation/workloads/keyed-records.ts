/** Programs that append records for a group to handle. Each appends its next record when the one before is stored. */
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { appendTo } from '../cluster/sim-process.ts'
import { batchOf, KnownPartitions, Producer } from './producer.ts'
import type { Workload } from './workload.ts'

export interface KeyedRecordsPlan {
  readonly records: number
  /** For each program the keys from which it draws; null: a record has none. */
  readonly keys: readonly (readonly (string | null)[])[]
  /** Between two records of a program, at most. */
  readonly pauseMs: number
  /** Whether programs learn of new partitions as soon as they have to. */
  readonly isInTime: boolean
}

export class KeyedRecords implements Workload {
  readonly #cluster: SimCluster
  readonly #plan: KeyedRecordsPlan
  /** The records of a key come from several processes, which know different numbers of partitions. */
  readonly #views: readonly KnownPartitions[]
  #sent = 0
  #running = 0

  constructor(cluster: SimCluster, plan: KeyedRecordsPlan) {
    this.#cluster = cluster
    this.#plan = plan
    this.#views = Array.from({ length: 3 }, () => new KnownPartitions(cluster, plan.isInTime))
    for (const keys of plan.keys) void this.#run(keys)
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? undefined : `${this.#running} programs wait for an append`
  }

  async #run(keys: readonly (string | null)[]): Promise<void> {
    const { world } = this.#cluster
    const producer = new Producer(this.#cluster, 'sdk')
    this.#running++
    while (this.#sent < this.#plan.records && world.hasFaults) {
      const value = `k${this.#sent++}`
      await world.sleep(1 + world.random.int(this.#plan.pauseMs))
      const name = world.random.pick(keys)
      const batch = batchOf([{ key: name === null ? null : Buffer.from(name), value, createTime: 1 }])
      const partition = world.random.pick(this.#views).of(Buffer.from(name ?? value))
      await producer.send(partition, batch, (to, sent) => appendTo(to.replica, sent))
    }
    this.#running--
  }
}

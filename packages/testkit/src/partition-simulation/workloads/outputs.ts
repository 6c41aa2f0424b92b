/** Draws the records that a handler or a program appends together, and their partitions. */
import type { FlowName } from '@millrace/record'
import type { AddressedRecords, AppendBatch } from '@millrace/topics/partitions'
import type { Part } from '../checks/result-log.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { OTHER_TOPIC, TOPIC } from '../cluster/sim-process.ts'
import { batchOf } from './producer.ts'

/** Records for one partition, as checks know them and as they are sent. */
export interface Output extends Part {
  readonly partition: number
  /** That of all its records. */
  readonly key: Uint8Array
  readonly batch: AppendBatch
}

const KEYS = ['p', 'q', 'r']

export function addressed({ topic, topicId, partition, batch }: Output): AddressedRecords {
  const $typeName = 'millrace.v1alpha1.AddressedRecords'
  return { $typeName, topic, topicId: BigInt(topicId), partition, recordSet: batch.payload, enclosingFlows: [] }
}

export class Outputs {
  /** Says of which flow the next record for the first topic is a job. */
  partOf: () => FlowName | undefined = () => undefined
  readonly #cluster: SimCluster
  readonly #otherPartitions: number
  readonly #jobsShare: number
  #values = 0

  /** @param jobsShare how many partitions of the first topic take part, where their records are jobs again */
  constructor(cluster: SimCluster, otherPartitions: number, jobsShare: number) {
    this.#cluster = cluster
    this.#otherPartitions = otherPartitions
    this.#jobsShare = jobsShare
  }

  /** For up to `count` different partitions, and at least one. Nodes may not know yet of a topic that is new. */
  draw(count: number): readonly Output[] {
    const { world, partitions } = this.#cluster
    const own = partitions.filter(() => world.random.chance(this.#jobsShare)).map(({ number }) => [TOPIC, number])
    const length = this.#cluster.topicId(OTHER_TOPIC) === undefined ? 0 : this.#otherPartitions
    const all = [...own, ...Array.from({ length }, (_, number) => [OTHER_TOPIC, number])] as [string, number][]
    const targets = all.length === 0 ? [[TOPIC, 0] as const] : world.random.shuffled(all).slice(0, count)
    return targets.map(([topic, partition]) => this.#output(topic, partition))
  }

  #output(topic: string, partition: number): Output {
    const { random } = this.#cluster.world
    const key = Buffer.from(random.pick(KEYS) + partition)
    const values = Array.from({ length: random.pick([1, 1, 1, 3]) }, () => `r${this.#values++}`)
    const partOf = () => (topic === TOPIC ? this.partOf() : undefined)
    const records = values.map(value => ({ key, value, createTime: 1, partOf: partOf() }))
    return { topic, topicId: this.#cluster.topicId(topic)!, partition, values, key, batch: batchOf(records) }
  }
}

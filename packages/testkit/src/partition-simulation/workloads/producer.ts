/** Sends one batch after the other, and each again until it is answered, as the SDK or a client of Kafka does. */
import {
  crc32,
  keyHash,
  MillraceError,
  partitionOf,
  type RecordInput,
  RecordSetBuilder,
  recordSetNotes,
} from '@millrace/record'
import { type AppendBatch, type Appended, kafkaProducerId, TOPIC_LIMITS } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'

/** `none`: batches have no producer, so each is sent once. */
export type ProducerKind = 'sdk' | 'kafka' | 'none'

/** After these the batch is not sent again. */
const FINAL = new Set(['PRODUCER_UNKNOWN', 'EXPECTATION_FAILED', 'INVALID_ARGUMENT'])
/** A producer that keeps the rules never gets these. */
const UNDESERVED = new Set(['PRODUCER_CONFLICT', 'PRODUCER_FENCED', 'PRODUCER_SEQUENCE_GAP'])

export function batchOf(records: readonly RecordInput[]): AppendBatch {
  const builder = new RecordSetBuilder({ anyTimes: true })
  for (const record of records) if (!builder.add(record)) throw new RangeError('the records do not fit into one set')
  const { bytes: payload, count, codec } = builder.build()
  const notes = recordSetNotes(payload)
  const hasFlows = records.some(({ partOf }) => partOf !== undefined)
  return {
    payload,
    payloadCrc: crc32(payload),
    count,
    codec,
    ...(notes !== undefined && { notes }),
    ...(hasFlows && { hasFlows }),
  }
}

export class Producer {
  readonly kind: ProducerKind
  readonly #cluster: SimCluster
  readonly #id: Uint8Array
  readonly #positions = new Map<number, { epoch: number; sequence: number }>()

  constructor(cluster: SimCluster, kind: ProducerKind) {
    const { random } = cluster.world
    this.#cluster = cluster
    this.kind = kind
    this.#id = kind === 'kafka' ? kafkaProducerId(random.next()) : Uint8Array.from({ length: 16 }, () => random.next())
  }

  /**
   * @param attempt appends on a node
   * @returns the last error where it was refused, or nobody knows what became of it
   */
  async send(
    partition: number,
    batch: AppendBatch,
    attempt: (replica: SimReplica, batch: AppendBatch) => Promise<Appended>,
  ): Promise<Appended | MillraceError> {
    const { world } = this.#cluster
    const position = this.#positions.get(partition) ?? { epoch: 0, sequence: 0 }
    this.#positions.set(partition, position)
    for (let retry = false; ; await world.sleep(world.random.between(20, 120))) {
      const sent = this.kind === 'none' ? batch : { ...batch, producer: { id: this.#id, ...position, retry } }
      try {
        const place = await this.#cluster.call(partition, replica => attempt(replica, sent))
        position.sequence += this.kind === 'kafka' ? batch.count : 1
        return place
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        invariant(!UNDESERVED.has(error.code), 'a producer that keeps the rules is not refused', () => error.message)
        retry ||= error.outcome === 'unknown'
        if (this.kind !== 'none' && !FINAL.has(error.code)) continue
        // What is left of a batch with conditions on keys is sent under the same number.
        if (error.code === 'EXPECTATION_FAILED' && batch.conditions !== undefined) return error
        position.epoch++
        position.sequence = 0
        return error
      }
    }
  }
}

/** The number of partitions as a program knows it, which learns of new ones at its own time. */
export class KnownPartitions {
  #count = 0

  /** @param isInTime whether it learns of them as soon as programs have to */
  constructor(cluster: SimCluster, isInTime: boolean) {
    const { world, partitions } = cluster
    const latestMs = TOPIC_LIMITS.newPartitionsKnownMs * (isInTime ? 0.5 : 3)
    let isLearning = false
    cluster.onPartition.push(() => {
      if (isLearning) return
      isLearning = true
      const delayMs = this.#count === 0 ? 0 : world.random.int(world.random.chance(0.5) ? 100 : latestMs)
      world.after(delayMs, () => {
        isLearning = false
        this.#count = partitions.length
      })
    })
  }

  of(key: Uint8Array): number {
    return partitionOf(keyHash(key), this.#count)
  }
}

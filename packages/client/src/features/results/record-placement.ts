/** Groups the records of an atomic append into one record set per partition. No I/O. */
import { LIMITS, MillraceError, RecordSetBuilder, routingBytes } from '@millrace/record'
import type { TopicView } from '../../cluster/topic-view.ts'
import { addAll, type Compression } from '../../producer/append-batch.ts'
import { chosenPartition, releasePartition } from '../../producer/route.ts'
import type { RoutedRecord } from './outgoing-record.ts'

/** The records of an atomic append that go to one partition. */
export interface PartitionShare {
  readonly view: TopicView
  readonly partition: number
  /** Indexes of the partition's records in the call, ascending. */
  readonly indexes: number[]
}

/** Mirrors the protocol message `AddressedRecords`. */
export interface AddressedSet {
  readonly topic: string
  readonly topicId: bigint
  readonly partition: number
  readonly recordSet: Uint8Array
  readonly lastRecord?: NonNullable<RoutedRecord['flow']> & { readonly partition: number | undefined }
}

export type TopicViews = ReadonlyMap<string, TopicView>

export class RecordPlacement {
  readonly #compression: Compression
  #builder: RecordSetBuilder | undefined
  /** The next round-robin partition for keyless records, by topic. */
  readonly #turns = new Map<string, number>()

  constructor(compression: Compression) {
    this.#compression = compression
  }

  /**
   * Assigns records to partitions. Keyless records join other records of their topic, to minimise the number of
   * partitions.
   *
   * @returns the partitions, in the order of their first records
   * @throws UNKNOWN_PARTITION, INVALID_ARGUMENT
   */
  place(records: readonly RoutedRecord[], views: TopicViews): readonly PartitionShare[] {
    const forUnkeyed = new Map<string, number>()
    const chosen = records.map(({ topic, record, route }) => {
      const partition = chosenPartition(routingBytes(record), route, views.get(topic)!)
      if (partition !== undefined && !forUnkeyed.has(topic)) forUnkeyed.set(topic, partition)
      return partition
    })
    const shares = new Map<string, PartitionShare>()
    for (const [index, { topic }] of records.entries()) {
      const view = views.get(topic)!
      if (!forUnkeyed.has(topic)) forUnkeyed.set(topic, this.#nextTurn(view))
      const partition = chosen[index] ?? forUnkeyed.get(topic)!
      const name = `${topic}/${partition}`
      const share = shares.get(name)
      if (share === undefined) shares.set(name, { view, partition, indexes: [index] })
      else share.indexes.push(index)
    }
    return [...shares.values()]
  }

  /**
   * Encodes one record set per partition.
   * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT
   */
  encode(records: readonly RoutedRecord[], shares: readonly PartitionShare[]): readonly AddressedSet[] {
    this.#builder ??= new RecordSetBuilder({ codec: this.#compression })
    const builder = this.#builder
    try {
      return shares.map(({ view, partition, indexes }) => {
        const inputs = indexes.map(index => records[index]!.record)
        addAll(builder, inputs, `the records for ${view.name}/${partition}`)
        return { topic: view.name, topicId: BigInt(view.id), partition, recordSet: builder.build().bytes }
      })
    } finally {
      if (builder.count > 0) builder.clear()
    }
  }

  /** Encodes the last record of a flow. The node directs it to the flow's home. */
  encodeLastRecord(routed: RoutedRecord, views: TopicViews): AddressedSet {
    const view = views.get(routed.topic)!
    const [set] = this.encode([routed], [{ view, partition: 0, indexes: [0] }])
    return { ...set!, lastRecord: { ...routed.flow!, partition: releasePartition(routed.record, routed.route, view) } }
  }

  #nextTurn({ name, partitions }: TopicView): number {
    const turn = (this.#turns.get(name) ?? Math.floor(Math.random() * partitions)) % partitions
    this.#turns.set(name, turn + 1)
    return turn
  }
}

/** @throws RECORD_TOO_LARGE if `size` exceeds the limit */
export function checkLimit(
  what: string,
  size: number,
  limit: 'resultPartitionsMax' | 'resultBytesMax',
  remedy = 'append fewer records together',
): void {
  const max = LIMITS[limit]
  if (size <= max) return
  const message = `${what}: ${size} is above the limit of ${max} (${limit}); ${remedy}`
  throw new MillraceError('RECORD_TOO_LARGE', message, { details: { limit, size, max } })
}

export function setBytes(sets: readonly AddressedSet[]): number {
  return sets.reduce((sum, { recordSet }) => sum + recordSet.length, 0)
}

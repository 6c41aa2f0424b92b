/**
 * Appends plain records, for callers without an encoder: distributes them over partitions, encodes one record set per
 * partition and appends each on its leader. Records without a key stay together and in order.
 */
import type {
  KeyCondition as WireCondition,
  Expectation as WireExpectation,
  ProducerPosition as WireProducer,
} from '@millrace/proto'
import {
  fullSetError,
  keyHash,
  MillraceError,
  partitionOf,
  type RecordInput,
  RecordSetBuilder,
  type RecordSetBuilderOptions,
  routingBytes,
} from '@millrace/record'
import { type AppendBatch, type Appended, allowsAnyTimes, type TopicInfo } from '@millrace/topics'
import { isStepEnd, runSliced, type Steps } from '../../base/slicing/run-sliced.ts'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { type AppendCall, appendToLeader } from './append-router.ts'
import { checkBatch } from './partition-append.ts'

export interface PlainAppend {
  readonly records: readonly RecordInput[]
  /** Target partition. Default: chosen by key, else by record id, else round-robin. */
  readonly partition?: number | undefined
  readonly producer?: WireProducer | undefined
  readonly expect?: WireExpectation | undefined
  readonly keyConditions?: readonly WireCondition[] | undefined
}

/** The append result of one partition. */
export interface PartitionAppended extends Appended {
  readonly partition: number
}

/** Round-robin partition choice for records without a key. One instance per node. */
export class RoundRobin {
  #next = 0

  next(partitions: number): number {
    this.#next = (this.#next + 1) % Number.MAX_SAFE_INTEGER
    return this.#next % partitions
  }
}

/**
 * Appends the records.
 *
 * @returns one result per partition, in the order in which the partitions first appear in the records
 * @throws MillraceError; if only some partitions stored their records, the outcome is `unknown` and the details name
 *   those partitions
 */
export async function appendPlain(
  context: BrokerContext,
  roundRobin: RoundRobin,
  topic: TopicInfo,
  request: PlainAppend,
  call: AppendCall,
): Promise<readonly PartitionAppended[]> {
  const byPartition = await runSliced(distribute(roundRobin, topic, request))
  const { producer, expect, keyConditions = [] } = request
  if (byPartition.size > 1 && (producer !== undefined || expect !== undefined || keyConditions.length > 0)) {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `${keyConditions.length > 0 ? 'key_conditions' : 'producer and expect'} need one partition, and these records go to ${byPartition.size}: set partition`,
    )
  }
  const batches = new Map<number, AppendBatch>()
  for (const [partition, records] of byPartition) {
    if (batches.size > 0) await yieldIfDue()
    const payload = await runSliced(encodeRecords(records, { anyTimes: allowsAnyTimes(context.topics.level) }))
    batches.set(partition, checkBatch({ payload, producer, expect, keyConditions }))
  }
  return appendBatches(context, topic, batches, call)
}

/**
 * Encodes a record set, yielding periodically.
 * @throws MillraceError RECORD_TOO_LARGE
 */
export function* encodeRecords(
  records: readonly RecordInput[],
  options: RecordSetBuilderOptions = {},
): Steps<Uint8Array> {
  const builder = new RecordSetBuilder(options)
  for (const [at, record] of records.entries()) {
    if (isStepEnd(at)) yield
    if (!builder.add(record)) throw fullSetError(builder, record)
  }
  return builder.build().bytes
}

/** Appends one batch to each partition concurrently. A partial failure throws with outcome `unknown`. */
export async function appendBatches(
  context: BrokerContext,
  topic: TopicInfo,
  byPartition: ReadonlyMap<number, AppendBatch>,
  call: AppendCall,
): Promise<readonly PartitionAppended[]> {
  const batches = [...byPartition]
  const results = await Promise.allSettled(
    batches.map(([partition, batch]) => appendToLeader(context, topic, partition, batch, call)),
  )
  const stored: PartitionAppended[] = []
  for (const [i, result] of results.entries()) {
    if (result.status === 'fulfilled') stored.push({ partition: batches[i]![0], ...result.value })
  }
  const failed = results.find(result => result.status === 'rejected')
  if (failed === undefined) return stored
  throw stored.length === 0 && results.length === 1 ? failed.reason : partlyStored(failed.reason, stored, results)
}

function* distribute(
  roundRobin: RoundRobin,
  topic: TopicInfo,
  request: PlainAppend,
): Steps<Map<number, RecordInput[]>> {
  const partitions = topic.partitions.length
  const byPartition = new Map<number, RecordInput[]>()
  let keyless: number | undefined
  for (const [at, record] of request.records.entries()) {
    if (isStepEnd(at)) yield
    let partition = request.partition
    const chosenBy = routingBytes(record)
    if (partition === undefined && chosenBy !== undefined) partition = partitionOf(keyHash(chosenBy), partitions)
    if (partition === undefined) {
      keyless ??= roundRobin.next(partitions)
      partition = keyless
    }
    const records = byPartition.get(partition)
    if (records === undefined) byPartition.set(partition, [record])
    else records.push(record)
  }
  if (byPartition.size === 0) throw new MillraceError('INVALID_ARGUMENT', 'records: there is none to append')
  return byPartition
}

function partlyStored(
  reason: unknown,
  stored: readonly PartitionAppended[],
  results: readonly PromiseSettledResult<Appended>[],
): MillraceError {
  const error = toMillraceError(reason)
  const allRefused = results.every(
    result => result.status === 'rejected' && toMillraceError(result.reason).outcome === 'not_stored',
  )
  if (allRefused) return error
  const partitions = stored.map(({ partition }) => partition).join(',')
  return new MillraceError(
    error.code,
    `${error.message} (partitions that stored their records: ${partitions || 'none known'})`,
    {
      cause: error,
      outcome: 'unknown',
      details: { ...error.details, storedPartitions: partitions },
    },
  )
}

/**
 * Validates records before they enter an outbox. The target partition appends them later and must not be able to reject
 * them.
 */
import { create } from '@bufbuild/protobuf'
import {
  type AddressedRecords,
  AddressedRecordsSchema,
  type LastRecord,
  LastRecordSchema,
  PartitionCommandSchema,
} from '@millrace/proto'
import { checkRecordId, LIMITS, MillraceError } from '@millrace/record'
import type { AppendBatch, TopicInfo } from '@millrace/topics'
import { type BatchParts, checkBatch } from '../../core/append/partition-append.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { checkFlowId, checkFlowRules, checkLastRecord } from './check-last-record.ts'

/**
 * @throws MillraceError UNSUPPORTED or CHANGE_IN_PROGRESS while the feature level does not support results and flows
 */
export function assertResultsSupported({ topics }: Pick<BrokerContext, 'topics'>): void {
  topics.level.assert(PartitionCommandSchema.field.results)
}

/** Validates a batch like `checkBatch`, and also rejects record ids and schedules with INVALID_ARGUMENT. */
export function checkPlainBatch(parts: Omit<BatchParts, 'producer' | 'forwarded'>): AppendBatch {
  const batch = checkBatch(parts)
  if (batch.isCommand !== true && batch.notes?.ids === undefined) return batch
  const message = 'results, last records of flows and records that are appended all or none take no id and no delay'
  throw new MillraceError('INVALID_ARGUMENT', message)
}

export class ResultsCheck {
  readonly #context: BrokerContext
  /** Caches topic lookups: one request often has thousands of results for the same topic. */
  readonly #topics = new Map<string, Promise<TopicInfo>>()

  constructor(context: BrokerContext) {
    this.#context = context
  }

  /**
   * @returns the same records, with the ids of their topics
   * @throws MillraceError UNSUPPORTED, UNKNOWN_TOPIC, TOPIC_REPLACED, UNKNOWN_PARTITION, RECORD_TOO_LARGE, and as
   *   {@link checkPlainBatch}
   */
  async check(results: readonly AddressedRecords[]): Promise<AddressedRecords[]> {
    assertResultsSupported(this.#context)
    const size = results.reduce((sum, { recordSet }) => sum + recordSet.length, 0)
    const max = LIMITS.resultBytesMax
    if (size > max) {
      const message = `bytes for other partitions: ${size} is above the limit of ${max} (resultBytesMax); append fewer records together, or let jobs that each append a page of them do it`
      throw new MillraceError('RECORD_TOO_LARGE', message, { details: { limit: 'resultBytesMax', size, max } })
    }
    const checked: AddressedRecords[] = []
    for (const records of results) {
      const { $typeName, topic: name, partition, lastRecord } = records
      const batch = checkPlainBatch({ payload: records.recordSet })
      const topic = await this.#find(records)
      checkPartition(topic, partition)
      // Copy only known fields, since unknown ones would be stored, and copy the bytes, since a view would pin the
      // whole request.
      checked.push({
        $typeName,
        topic: name,
        topicId: BigInt(topic.id),
        partition,
        recordSet: new Uint8Array(records.recordSet),
        enclosingFlows: [],
        ...(lastRecord && (await this.#checkLastRecord(topic, lastRecord, batch))),
      })
    }
    return checked
  }

  async #checkLastRecord(
    topic: TopicInfo,
    last: LastRecord,
    batch: AppendBatch,
  ): Promise<Pick<AddressedRecords, 'partition' | 'lastRecord'>> {
    const context = this.#context
    context.topics.level.assert(AddressedRecordsSchema.field.lastRecord)
    checkRecordId(last.id)
    if (last.after.some(({ awaitsAll, done }) => awaitsAll && done > 0n))
      throw new MillraceError('INVALID_ARGUMENT', 'after.jobs: a result takes none, since its jobs count automatically')
    // Normalise the id to its stored form: JSON can carry lone surrogates.
    const id = last.id.toWellFormed()
    const after = await checkLastRecord(context, { topic: topic.name, id, after: last.after }, batch)
    await checkFlowRules(context, topic, after, last.partition)
    await checkFlowId(context, { topic: topic.name, id, after, recordSet: batch.payload })
    return {
      partition: context.topics.results.homeOf(topic.name, id),
      lastRecord: create(LastRecordSchema, { id, after, partition: last.partition }),
    }
  }

  #find({ topic, topicId, partition }: AddressedRecords): Promise<TopicInfo> {
    const key = `${topic} ${topicId} ${partition}`
    const found = this.#topics.get(key) ?? findTopic(this.#context, topic, topicId, partition)
    this.#topics.set(key, found)
    return found
  }
}

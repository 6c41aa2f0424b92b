/** Finds the partitions of records that name their topics, and encodes one record set for each. */
import { create } from '@bufbuild/protobuf'
import { type AddressedRecords, AddressedRecordsSchema, Permission } from '@millrace/proto'
import { keyHash, LIMITS, MillraceError, partitionOf, type RecordInput, validateTopicName } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { runSliced } from '../../../base/slicing/run-sliced.ts'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { encodeRecords } from '../../../core/append/plain-append.ts'
import { checkPartition, findTopic } from '../../../core/catalogue/topic-lookup.ts'
import type { RouteCall } from '../route-call.ts'
import { type JsonRecord, recordInputOf } from './json-records.ts'

/** The records of a request for one partition, in their order. */
export interface PartitionRecords {
  readonly topic: TopicInfo
  readonly partition: number
  readonly records: RecordInput[]
  /** Each record's index in the request. */
  readonly indexes: number[]
}

/**
 * Checks the permission before the lookup, so that an unauthorised caller cannot learn whether the topic exists.
 *
 * @throws MillraceError PERMISSION_DENIED and the errors of `findTopic`
 */
export function topicToAppendTo(
  { context, access }: Pick<RouteCall, 'context' | 'access'>,
  name: string,
  partition?: number,
): Promise<TopicInfo> {
  validateTopicName(name)
  access.require(Permission.APPEND, name)
  return findTopic(context, name, 0n, partition)
}

/**
 * Assigns records to partitions. Those without key and partition stay together in one partition of their topic.
 *
 * @param where the list's path in the body, for error messages
 * @returns the partitions in order of first appearance
 * @throws MillraceError UNKNOWN_PARTITION and the errors of {@link topicToAppendTo} and `recordInputOf`
 */
export async function placeRecords(
  route: Pick<RouteCall, 'context' | 'access' | 'roundRobin'>,
  given: readonly JsonRecord[],
  where: string,
): Promise<readonly PartitionRecords[]> {
  // Advance the round-robin counter once per request, not per topic. Otherwise requests for two topics with two
  // partitions each would always pick the same partitions.
  const turn = route.roundRobin.next(Number.MAX_SAFE_INTEGER)
  const createTime = Date.now()
  const topics = new Map<string, TopicInfo>()
  const parts = new Map<string, PartitionRecords>()
  const lookUp = async (name: string, partition = 0): Promise<TopicInfo> => {
    const known = topics.get(name)
    const isCurrent = known !== undefined && partition < known.partitions.length
    const topic = isCurrent ? known : await topicToAppendTo(route, name, partition)
    // Keep using the topic's first lookup for the whole request. If the topic gained partitions meanwhile, one key
    // could otherwise map to two of them.
    if (known === undefined) topics.set(name, topic)
    return topic
  }
  for (const [index, one] of given.entries()) {
    await yieldIfDue()
    const record = recordInputOf(one, `${where}.${index}`, createTime)
    if (record.partOf !== undefined) await lookUp(record.partOf.topic)
    const topic = await lookUp(one.topic, one.partition)
    const { length } = topic.partitions
    const partition = one.partition ?? (record.key == null ? turn % length : partitionOf(keyHash(record.key), length))
    checkPartition(topic, partition)
    const name = `${topic.id}/${partition}`
    const part = parts.get(name) ?? { topic, partition, records: [], indexes: [] }
    parts.set(name, part)
    part.records.push(record)
    part.indexes.push(index)
  }
  return [...parts.values()]
}

/** @throws MillraceError RECORD_TOO_LARGE; INVALID_ARGUMENT */
export async function addressedRecords(parts: readonly PartitionRecords[]): Promise<AddressedRecords[]> {
  const [size, max] = [parts.length, LIMITS.resultPartitionsMax]
  if (size > max) {
    const message = `partitions of the records: ${size} is above the limit of ${max} (resultPartitionsMax)`
    throw new MillraceError('RECORD_TOO_LARGE', message, { details: { limit: 'resultPartitionsMax', size, max } })
  }
  const addressed: AddressedRecords[] = []
  for (const { topic, partition, records } of parts) {
    await yieldIfDue()
    const recordSet = await runSliced(encodeRecords(records))
    addressed.push(
      create(AddressedRecordsSchema, { topic: topic.name, topicId: BigInt(topic.id), partition, recordSet }),
    )
  }
  return addressed
}

/** Resolves the name of a job to its position. */
import { checkNumber, checkOptions, MillraceError } from '@millrace/record'
import { toCaller } from '../../../base/caller-error.ts'
import type { ClusterDirectory } from '../../../cluster/cluster-directory.ts'
import { fetchLatest } from '../../../cluster/latest-call.ts'
import { type FoundRecord, foundRecord, type RecordName } from './found-record.ts'
import { wireKey } from './open-records.ts'

/**
 * Names the newest record of a key, in a topic with `keys`. The key is looked up once, which needs the permission `read`.
 * A key has no job if it has no record, its newest record is a tombstone, or its only record is still scheduled.
 */
export interface LatestOf {
  /** The key's text, or a record's `keyBytes`. */
  readonly latestOf: string | Uint8Array
}

export interface GroupName {
  readonly topic: string
  readonly group: string
}

export interface LocatedJob {
  readonly request: GroupName & { readonly partition: number; readonly offset: bigint }
  /** @throws TOPIC_REPLACED if the position has come to mean a record of a later topic */
  readonly find: () => Promise<FoundRecord>
}

interface Position {
  readonly partition: number
  readonly offset: bigint
  /** 0 if unknown. */
  readonly topicId: bigint
  /** Distinguishes the record from one that has its position after a restore. 0 if unknown. */
  readonly timestamp: bigint
}

/**
 * @param timestamp the time at which a job that is named by its position was appended
 * @returns undefined if the key has no job
 */
export async function locateJob(
  directory: ClusterDirectory,
  name: GroupName,
  job: RecordName | LatestOf,
  signal: AbortSignal | undefined,
  timestamp = 0,
): Promise<LocatedJob | undefined> {
  const { topic } = name
  const position = isLatestOf(job) ? await newest(directory, topic, job, signal) : checked(job, timestamp)
  if (position === undefined) return undefined
  const request = { ...name, partition: position.partition, offset: position.offset }
  let { topicId } = position
  const ask = () =>
    directory.call(({ groups }, call) => groups.findRecord({ ...request, timestamp: position.timestamp }, call), signal)
  const find = async (): Promise<FoundRecord> => {
    const answer = await directory.runQueued(topic, request.partition, ask, signal)
    topicId ||= answer.topicId
    if (answer.topicId === 0n || answer.topicId === topicId) return foundRecord(answer)
    throw new MillraceError('TOPIC_REPLACED', `${topic} was deleted and created again`, { details: { topic } })
  }
  return { request, find }
}

function isLatestOf(job: unknown): job is LatestOf {
  return typeof job === 'object' && job !== null && 'latestOf' in job
}

function checked(record: RecordName, timestamp: number): Position {
  const partition = checkNumber('partition', record?.partition)
  return { partition, offset: BigInt(checkNumber('offset', record.offset)), topicId: 0n, timestamp: BigInt(timestamp) }
}

async function newest(
  directory: ClusterDirectory,
  topic: string,
  job: LatestOf,
  signal: AbortSignal | undefined,
): Promise<Position | undefined> {
  checkOptions('a job with latestOf', job, ['latestOf'])
  const { latestOf } = job
  if (typeof latestOf !== 'string' && !ArrayBuffer.isView(latestOf))
    throw new MillraceError('INVALID_ARGUMENT', 'latestOf: must be the text or the bytes of a key')
  const query = { topic, topicId: 0, key: wireKey({ key: latestOf })!, partitions: [], withControl: false }
  const limit = { name: 'connectTimeoutMs', ms: directory.connectTimeoutMs, signal }
  const { record, partition, topicId } = await fetchLatest(directory, query, limit).catch(toCaller)
  return record?.value && { partition, offset: record.offset, topicId, timestamp: record.timestamp }
}

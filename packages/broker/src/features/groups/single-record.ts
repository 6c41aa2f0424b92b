/** Looks up or cancels one record for a consumer group, in any state. Runs on the partition's leader. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { type FindRecordResponseSchema, type GroupService, RECORD_OUTCOMES, RecordPlace } from '@millrace/proto'
import { FrameRecords, MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import type { ConsumerHost, Partition, TopicInfo } from '@millrace/topics'
import { CONSUMER_LIMITS, type ConsumerGroupInfo, type ConsumerGroupState } from '@millrace/topics/consumers'
import { checkPartition } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'
import { findGroup } from './group-admin.ts'
import { cursorOf, startOf } from './group-moves.ts'
import { holdersOf } from './group-view.ts'
import { addKeys } from './keys/record-keys.ts'
import { stopsOf } from './keys/stopped-record.ts'
import { openRecordAt, openRecordMessage, recordInTransit } from './open-records.ts'
import { frameOf } from './record-timestamp.ts'

type Calls = typeof GroupService.method
type Found = Omit<MessageInitShape<typeof FindRecordResponseSchema>, '$typeName' | '$unknown'>

const COMMIT_WAIT_MS = 250

interface RecordRequest {
  readonly topic: string
  readonly group: string
  readonly partition: number
}

/**
 * @throws MillraceError UNSUPPORTED; OFFSET_OUT_OF_RANGE if the record does not exist or is too far ahead of the
 * consumer group
 */
export const cancelRecord: PartitionMethod<Calls['cancelRecord']> = {
  split,
  handle: async (context, partition, request) => {
    const { group } = await findGroup(context, request)
    const { host } = partition.groups
    const offset = Number(request.offset)
    checkThere(partition, offset)
    const cursor = host.state(group.id)?.past.windowStart ?? cursorOf(group, partition)
    const { offsetsAheadMax } = CONSUMER_LIMITS
    if (offset - cursor >= offsetsAheadMax) {
      const message = `offset ${offset} of ${request.topic}/${request.partition}: group ${group.name} is at ${cursor}, and remembers at most ${offsetsAheadMax} offsets ahead of that; cancel it later`
      throw new MillraceError('OFFSET_OUT_OF_RANGE', message, { details: { offset, cursor, offsetsAheadMax } })
    }
    const isTombstone =
      offset <= partition.erasures.state.endOffset && partition.erasures.unreadBy(group).includes(offset)
    const cancelled = await host.cancel(group, offset)
    return { cancelled, unreadTombstones: Number(cancelled && isTombstone) }
  },
  join: ([answer]) => answer!,
}

/** @throws MillraceError OFFSET_OUT_OF_RANGE if the offset is not below the high watermark, or has another record */
export const findRecord: PartitionMethod<Calls['findRecord']> = {
  split,
  handle: async (context, partition, request) => {
    const { topic, group } = await findGroup(context, request)
    const offset = Number(request.offset)
    checkThere(partition, offset)
    const found = await stateOf(context, partition, group, offset)
    if (request.timestamp !== 0n && found.place !== RecordPlace.AHEAD)
      await checkSame(partition, offset, Number(request.timestamp))
    return { ...found, topicId: BigInt(topic.id) }
  },
  join: ([answer]) => answer!,
}

async function stateOf(
  context: BrokerContext,
  partition: Partition,
  group: ConsumerGroupInfo,
  offset: number,
): Promise<Found> {
  const { host } = partition.groups
  if (host.isSettling(group.id, offset)) await commitSettlements(host, group)
  const isAhead = (): boolean => placeOf(offset, partition, group, host.state(group.id)) === RecordPlace.AHEAD
  const isCancelled = async (): Promise<boolean> =>
    partition.results.isCancelled(group.name, offset) || (await isRemoved(partition, offset))
  // The group settles such a record when it reaches it.
  if (isAhead() && (await isCancelled()) && isAhead())
    return { place: RecordPlace.DONE, outcome: RECORD_OUTCOMES.cancelled }
  const isSettled = (): boolean => host.state(group.id)?.isSettled(offset) === true
  const stops = isSettled() ? undefined : await stopsOf(context, partition, group, { offset, isAhead: isAhead() })
  const state = host.state(group.id)
  const paused = stops?.isPaused === true && !isSettled()
  const job = state?.isSettled(offset) ? host.inTransit(group.id).get(offset) : undefined
  const record = job === undefined ? state && openRecordAt(state, offset) : recordInTransit(offset, job.fence)
  if (record !== undefined) {
    const message = openRecordMessage(partition.partition, record, holdersOf(host, group.id))
    await addKeys(partition, [message])
    return { place: RecordPlace.OPEN, record: message, paused }
  }
  const place = placeOf(offset, partition, group, state)
  const before = place === RecordPlace.AHEAD ? recordsBefore(offset, partition, group, state) : 0
  const outcome = state?.knownOutcomeOf(offset)
  const parked = place === RecordPlace.AHEAD ? stops?.parked : undefined
  return {
    place,
    before: BigInt(before),
    paused,
    ...(outcome !== undefined && { outcome: RECORD_OUTCOMES[outcome] }),
    ...(parked !== undefined && { behindParked: BigInt(parked.offset) }),
    ...(parked !== undefined && parked.partition !== partition.partition && { parkedPartition: parked.partition }),
  }
}

/** Spares a waiting caller the second for which a settlement may be queued. If the commit is slow, the caller asks again. */
async function commitSettlements(host: ConsumerHost, group: ConsumerGroupInfo): Promise<void> {
  host.commitNow(group.id)
  const over = new AbortController()
  await Promise.race([host.committed(group), sleep(COMMIT_WAIT_MS, over.signal)]).finally(() => over.abort())
}

async function split<R extends RecordRequest>(
  context: BrokerContext,
  request: R,
): Promise<{ readonly topic: TopicInfo; readonly requests: ReadonlyMap<number, R> }> {
  const { topic } = await findGroup(context, request, request.partition)
  checkPartition(topic, request.partition)
  return { topic, requests: new Map([[request.partition, request]]) }
}

function checkThere({ topic, partition, core: { highWatermark } }: Partition, offset: number): void {
  if (offset < highWatermark) return
  const message = `offset ${offset} of ${topic}/${partition}: the next record will have ${highWatermark}`
  throw new MillraceError('OFFSET_OUT_OF_RANGE', message, { details: { offset, highWatermark } })
}

/** A record that has left the log cannot be compared, and passes. */
async function checkSame(partition: Partition, offset: number, timestamp: number): Promise<void> {
  const frame = offset < partition.core.logStartOffset ? undefined : await frameOf(partition, offset)
  if (frame === undefined) return
  const records = new FrameRecords(frame)
  const at = records.indexOf(offset)
  if (at < 0 || records.timestamp(at) === timestamp) return
  const message = `offset ${offset} of ${partition.topic}/${partition.partition} has a record of another time than the job: the topic was restored, or deleted and created again`
  throw new MillraceError('OFFSET_OUT_OF_RANGE', message, { details: { offset } })
}

/** Whether the record is erased or compacted. False if it cannot be read, since the group's state is still known. */
async function isRemoved(partition: Partition, offset: number): Promise<boolean> {
  const { state } = partition.erasures
  if (offset >= Math.max(state.endOffset, partition.core.compactedBelow)) return false
  try {
    const { frames } = await partition.core.read(offset, 1)
    return state.isRemoved(new FrameRecords(frames[0]!), offset)
  } catch (error) {
    if (error instanceof MillraceError) return false
    throw error
  }
}

function placeOf(
  offset: number,
  partition: Partition,
  group: ConsumerGroupInfo,
  state: ConsumerGroupState | undefined,
): RecordPlace {
  const cursor = cursorOf(group, partition)
  // A seek may have moved the consumer group to before its original start offset.
  const first = Math.min(startOf(group, partition), Math.max(cursor, partition.core.logStartOffset))
  if (offset < first) return RecordPlace.REMOVED
  return (state?.isFree(offset) ?? offset >= cursor) ? RecordPlace.AHEAD : RecordPlace.DONE
}

function recordsBefore(
  offset: number,
  partition: Partition,
  group: ConsumerGroupInfo,
  state: ConsumerGroupState | undefined,
): number {
  return state?.unsettledBelow(offset) ?? offset - cursorOf(group, partition)
}

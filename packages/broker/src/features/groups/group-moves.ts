/** Moves a consumer group to another position, releases its parked records, and takes records from its members. */
import { GroupService, type OpenRecord, OpenRecordState, Permission } from '@millrace/proto'
import { MillraceError, reasonMatcher } from '@millrace/record'
import type { Partition, TopicInfo } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { checkPartition } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { CallOptions, RequestOf } from '../../core/cluster/call-options.ts'
import type { PartitionMethod, Run } from '../../core/cluster/node-call.ts'
import { fromWirePosition, startOffset } from '../../core/read/start-position.ts'
import { ensureGroup, findGroup } from './group-admin.ts'

type Calls = typeof GroupService.method

/** @throws MillraceError OFFSET_OUT_OF_RANGE */
export const seekGroup: PartitionMethod<Calls['seekGroup']> = {
  split: async (context, request) => {
    const { topic, partitions } = await chosen(context, request, request.partitions)
    // Exempt a Kafka-created consumer group from expiry, so that the operator's chosen position is kept.
    if (!request.dryRun) await ensureGroup(context, topic, request.group, undefined)
    return {
      topic,
      requests: new Map(partitions.map(partition => [partition, { ...request, partitions: [partition] }])),
    }
  },
  handle: async (context, partition, request) => {
    const { group } = await findGroup(context, request)
    const to = await startOffset(partition, fromWirePosition(request.to))
    const { host } = partition.groups
    const from = cursorOf(group, partition)
    const unreadTombstones = partition.erasures.unreadBy(group).filter(offset => offset < to).length
    if (!request.dryRun) await host.seek(group, to)
    return { partitions: [{ partition: partition.partition, from: BigInt(from), to: BigInt(to) }], unreadTombstones }
  },
  join: answers => ({
    partitions: answers.flatMap(({ partitions }) => partitions ?? []),
    unreadTombstones: tombstonesIn(answers),
  }),
}

/** Retries or drops parked records, and responds with their number. */
export const releaseParked: PartitionMethod<Calls['releaseParked']> = {
  split: inOneOrAll,
  handle: async (context, partition, request) => {
    const { group } = await findGroup(context, request)
    const { host } = partition.groups
    const parked = parkedOffsets(host.state(group.id)?.listed ?? new Map())
    const wanted = new Set(request.offsets.map(Number))
    const offsets = wanted.size === 0 ? parked : parked.filter(offset => wanted.has(offset))
    const unread = new Set(request.drop ? partition.erasures.unreadBy(group) : [])
    if (offsets.length > 0) await host.release(group, { offsets, drop: request.drop })
    return { released: offsets.length, unreadTombstones: offsets.filter(offset => unread.has(offset)).length }
  },
  join: answers => ({
    released: answers.reduce((sum, { released = 0 }) => sum + released, 0),
    unreadTombstones: tombstonesIn(answers),
  }),
}

function tombstonesIn(answers: readonly { readonly unreadTombstones?: number | undefined }[]): number {
  return answers.reduce((sum, { unreadTombstones = 0 }) => sum + unreadTombstones, 0)
}

/** Page size for listing parked records. */
const PAGE_SIZE = 1_000

/**
 * Lists the matching parked records, then retries or drops them by offset. This works with older leaders, and leaves
 * records parked in the meantime alone.
 */
export const releaseMatching: Run<Calls['releaseMatching']> = async (context, request, { access, signal }) => {
  const { topic, group, drop, recordsMax } = request
  const options = { signal, ...(access !== undefined && { access }) }
  const found = new Map<number, bigint[]>()
  let count = 0
  let more = false
  for await (const { partition, record } of matching(context, request, options)) {
    more = count === recordsMax && recordsMax > 0
    if (more) break
    const offsets = found.get(partition)
    if (offsets === undefined) found.set(partition, [record!.offset])
    else offsets.push(record!.offset)
    count++
  }
  // Authorise once, before releasing any parked record. After a token error midway, the client would retry and release
  // more records in total than it asked for.
  access?.require(Permission.MANAGE, topic, group)
  let released = 0
  let unreadTombstones = 0
  try {
    for (const [partition, offsets] of found) {
      const release = { topic, group, partition, offsets, drop }
      const answer = await context.call(GroupService.method.releaseParked, release, { signal })
      released += answer.released
      unreadTombstones += answer.unreadTombstones
    }
  } catch (error) {
    throw released === 0 ? error : partlyReleased(toMillraceError(error), released)
  }
  return { released, more, unreadTombstones }
}

/**
 * Error for a call that failed after retrying or dropping some parked records. Its outcome `unknown` stops clients from
 * repeating it on another node.
 */
function partlyReleased(error: MillraceError, records: number): MillraceError {
  const message = `${error.message} (records that are not parked any more: ${records}; call again for the others)`
  return new MillraceError(error.code, message, { cause: error, outcome: 'unknown', details: error.details })
}

/**
 * Yields the parked records that match the request.
 * @throws MillraceError NO_LEADER if a requested partition does not respond
 */
async function* matching(
  context: BrokerContext,
  { topic, group, partition: wanted, error, parkedBefore, drop }: RequestOf<Calls['releaseMatching']>,
  options: CallOptions,
): AsyncGenerator<OpenRecord> {
  const list = { topic, group, state: OpenRecordState.PARKED, error, size: PAGE_SIZE }
  // Filter the parked records by error text again, more strictly: leaders treat numbers in it as wildcards, and only
  // newer ones compare status codes.
  const hasReason = reasonMatcher(error, drop ? 'numbers' : 'codes')
  let after = {}
  for (;;) {
    const page = await context.call(GroupService.method.listOpenRecords, { ...list, ...after }, options)
    if (page.nodesMissing.length > 0 && (wanted === undefined || !page.partitions.includes(wanted))) {
      const missing = `a partition on node ${page.nodesMissing.join(', ')} does not answer`
      throw new MillraceError('NO_LEADER', `parked records of group ${group}: ${missing}; try again`)
    }
    for (const found of page.records) {
      const isOld = parkedBefore === undefined || found.since === undefined || found.since < parkedBefore
      if (isOld && (wanted === undefined || wanted === found.partition) && hasReason(found.record!.error)) yield found
    }
    const last = page.records.at(-1)
    if (last === undefined || !page.more) return
    after = { afterPartition: last.partition, afterOffset: last.record!.offset }
  }
}

/** Takes records back from members for redelivery, and responds with their number. */
export const takeBack: PartitionMethod<Calls['takeBack']> = {
  split: inOneOrAll,
  handle: async (context, partition, request) => {
    const { group } = await findGroup(context, request)
    const taken = await partition.groups.host.takeBack(group, {
      member: Number(request.member) || undefined,
      offsets: request.offsets.length === 0 ? undefined : new Set(request.offsets.map(Number)),
    })
    return { taken }
  },
  join: answers => ({ taken: answers.reduce((sum, { taken = 0 }) => sum + taken, 0) }),
}

/** The start offset of a consumer group in a partition that it has not read yet. */
export function startOf({ start }: ConsumerGroupInfo, { partition, core: { logStartOffset } }: Partition): number {
  return Math.max(start[partition] ?? 0, logStartOffset)
}

/** A consumer group's cursor in a partition, even if it has not started there or lost entries have reset its state. */
export function cursorOf(group: ConsumerGroupInfo, partition: Partition): number {
  const { host } = partition.groups
  const state = host.state(group.id)
  if (state !== undefined) return state.cursor
  return Math.max(host.position(group.id)?.offset ?? startOf(group, partition), partition.core.logStartOffset)
}

function parkedOffsets(listed: ReadonlyMap<number, { readonly dueMs: number | undefined }>): readonly number[] {
  return [...listed].flatMap(([offset, { dueMs }]) => (dueMs === undefined ? [offset] : [])).sort((a, b) => a - b)
}

/** Splits a request into one for the partition that it names, or one per partition if it names none. */
export async function inOneOrAll<
  R extends { readonly topic: string; readonly group: string; readonly partition?: number | undefined },
>(
  context: BrokerContext,
  request: R,
): Promise<{ readonly topic: TopicInfo; readonly requests: ReadonlyMap<number, R> }> {
  const { topic, partitions } = await chosen(
    context,
    request,
    request.partition === undefined ? [] : [request.partition],
  )
  return { topic, requests: new Map(partitions.map(partition => [partition, { ...request, partition }])) }
}

/** @param named the requested partitions; empty means all */
async function chosen(
  context: BrokerContext,
  request: { readonly topic: string; readonly group: string },
  named: readonly number[],
): Promise<{ readonly topic: TopicInfo; readonly partitions: readonly number[] }> {
  const highest = named.length === 0 ? 'all' : named.reduce((one, other) => Math.max(one, other), 0)
  const { topic } = await findGroup(context, request, highest)
  for (const partition of named) checkPartition(topic, partition)
  return {
    topic,
    partitions: named.length === 0 ? topic.partitions.map(({ partition }) => partition) : [...new Set(named)],
  }
}

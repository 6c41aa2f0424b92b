/** Moves a consumer group to another position, releases its parked records, and takes records from its members. */
import type { GroupService, SeekGroupRequest } from '@millrace/proto'
import type { Partition, TopicInfo } from '@millrace/topics'
import { type ConsumerGroupInfo, NO_LOCK, parkedOffsets } from '@millrace/topics/consumers'
import { checkPartition } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'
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
    const keepsOpen = !(await skipsRecords(context, partition, group, request, to))
    const from = cursorOf(group, partition)
    const state = host.state(group.id)
    const unsettled = state?.unsettledBelow(to) ?? Math.max(0, to - from)
    const parked = new Set(host.keepsParked ? parkedOffsets(state?.listed).filter(at => at < to) : [])
    const kept = keepsOpen ? unsettled : parked.size
    const isSkipped = (offset: number): boolean => !keepsOpen && offset < to && !parked.has(offset)
    const unreadTombstones = partition.erasures.unreadBy(group).filter(isSkipped).length
    if (!request.dryRun) await host.seek(group, to, { keepsOpen })
    const counts = { kept: BigInt(kept), skipped: BigInt(unsettled - kept) }
    const sought = { partition: partition.partition, from: BigInt(from), to: BigInt(to), ...counts }
    return { partitions: [sought], unreadTombstones }
  },
  join: answers => ({
    partitions: answers.flatMap(({ partitions }) => partitions ?? []),
    unreadTombstones: tombstonesIn(answers),
  }),
}

/** A time does not say which jobs lie before it, so it skips none of a workers' group. Kafka's consumers have only a position. */
async function skipsRecords(
  { topics }: BrokerContext,
  { groups: { host }, topic, partition }: Partition,
  group: ConsumerGroupInfo,
  request: SeekGroupRequest,
  offset: number,
): Promise<boolean> {
  const state = host.state(group.id)
  const position = request.to?.position.case
  if (request.skip || position === 'latest' || !host.keepsParked) return true
  // The workers of a group that has begun may never have seen an added partition.
  const wasAdded = (topics.consumers.placesOf(topic)?.countBefore(partition) ?? 0) > 0
  if (state === undefined) return !(position === 'time' && wasAdded)
  if (position === 'time' && !state.kafka.hasCommitted) return false
  return await host.hasBacklogBefore(group, state, offset)
}

/** Retries or drops parked records, and responds with their number. */
export const releaseParked: PartitionMethod<Calls['releaseParked']> = {
  split: inOneOrAll,
  handle: async (context, partition, request) => {
    const { group } = await findGroup(context, request)
    const { host } = partition.groups
    const parked = parkedOffsets(host.state(group.id)?.listed)
    const wanted = new Set(request.offsets.map(Number))
    const offsets = wanted.size === 0 ? parked : parked.filter(offset => wanted.has(offset))
    const unread = new Set(request.drop ? partition.erasures.unreadBy(group) : [])
    const overtaken = request.drop ? 0 : countPassed(partition, group, offsets)
    if (offsets.length > 0) await host.release(group, { offsets, drop: request.drop })
    const unreadTombstones = offsets.filter(offset => unread.has(offset)).length
    return { released: offsets.length, unreadTombstones, overtaken }
  },
  join: answers => ({
    released: answers.reduce((sum, { released = 0 }) => sum + released, 0),
    unreadTombstones: tombstonesIn(answers),
    overtaken: answers.reduce((sum, { overtaken = 0 }) => sum + overtaken, 0),
  }),
}

/** Counts the parked records that have a place in their key's order, and have let later records pass. */
function countPassed({ groups }: Partition, group: ConsumerGroupInfo, offsets: readonly number[]): number {
  const state = groups.host.state(group.id)
  const blocking = groups.blocking(group)
  return offsets.filter(offset => {
    const { lock, blocksKey } = state!.listed.get(offset)!
    const blocks = blocksKey === true && blocking !== undefined
    return lock !== NO_LOCK && !blocks && state!.past.end > offset + 1
  }).length
}

function tombstonesIn(answers: readonly { readonly unreadTombstones?: number | undefined }[]): number {
  return answers.reduce((sum, { unreadTombstones = 0 }) => sum + unreadTombstones, 0)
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

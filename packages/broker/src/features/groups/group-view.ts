/** Describes a consumer group across all partitions of its topic. Each node reports the partitions that it leads. */
import { create } from '@bufbuild/protobuf'
import {
  BlockedKeySchema,
  DescribeGroupResponseSchema,
  type GroupMember,
  GroupMemberSchema,
  type GroupPartition,
  GroupPartitionSchema,
  type GroupService,
  MemberInfoSchema,
  type OpenRecord as OpenRecordMessage,
  OpenRecordState,
} from '@millrace/proto'
import { timestampAt } from '@millrace/record'
import type { ConsumerHost, Partition, PartitionInfo } from '@millrace/topics'
import { type ConsumerGroupInfo, fenceTimeMs } from '@millrace/topics/consumers'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { ScatterGatherMethod } from '../../core/cluster/node-call.ts'
import { otherNodes } from '../../core/cluster/other-nodes.ts'
import { hasOnlyControl, isControlAt } from '../../core/read/control-records.ts'
import { lettersReason } from './dead-letters.ts'
import { findGroup } from './group-admin.ts'
import { groupMessage } from './group-message.ts'
import { cursorOf } from './group-moves.ts'
import { addKafkaMembers, kafkaMembersOf } from './kafka-member-view.ts'
import { largestBlockedKey } from './keys/blocked-keys.ts'
import { addKeys, keysDeadline } from './keys/record-keys.ts'
import { type Holders, type OpenRecord, openRecordMessage, openRecords } from './open-records.ts'
import { frameOf, timestampOf } from './record-timestamp.ts'

const { HANDED_OUT, WAITING, PARKED } = OpenRecordState

/** Maximum handed-out, waiting and parked records listed per partition, for each of these states. */
const SHOWN_MAX = 20
/** Partitions described concurrently. Each may have thousands of open records, and reads two batches for timestamps. */
const CONCURRENT_PARTITIONS = 8

export const describeGroup: ScatterGatherMethod<typeof GroupService.method.describeGroup> = {
  handle: async (context, request, call) => {
    const { topic, group } = await findGroup(context, request)
    const lists = request.withoutRecords ? undefined : { keysDeadline: keysDeadline(call) }
    const viewsOf = ({ partition }: PartitionInfo): (GroupPartition | Promise<GroupPartition>)[] => {
      const local = context.topics.partition(topic.name, partition)
      if (local?.core.halt)
        return [create(GroupPartitionSchema, { partition, haltReason: local.core.halt.error.message })]
      return local?.core.leading ? [partitionView(context, group, local, lists)] : []
    }
    const partitions: GroupPartition[] = []
    for (let at = 0; at < topic.partitions.length; at += CONCURRENT_PARTITIONS) {
      if (at > 0) await yieldIfDue()
      partitions.push(...(await Promise.all(topic.partitions.slice(at, at + CONCURRENT_PARTITIONS).flatMap(viewsOf))))
    }
    const kafkaMembers = kafkaMembersOf(context, topic, group.name)
    return create(DescribeGroupResponseSchema, { group: groupMessage(topic, group), partitions, kafkaMembers })
  },
  others: (context, { partitions }, { topic }) => {
    const coordinator = otherNodes(context).filter(node => node === context.topics.catalogue.leaderNode)
    return [...new Set([...othersUnlessWhole(context, topic, partitions), ...coordinator])]
  },
  // Partitions that no node reported are shown without a leader. Other nodes may know more partitions than this one.
  join: (context, request, [own, ...others]) => {
    const { partitions } = context.topics.describe(request.topic)
    const known = new Map<number, GroupPartition>()
    // A replaced leader may report a partition too. The leader that this node knows takes precedence.
    for (const view of [own, ...others].flatMap(answer => answer.partitions))
      if (!known.has(view.partition) || view.leaderNode === context.topics.leaderOf(request.topic, view.partition))
        known.set(view.partition, view)
    const views = Array.from(
      { length: Math.max(partitions.length - 1, ...known.keys()) + 1 },
      (_, partition) => known.get(partition) ?? create(GroupPartitionSchema, { partition }),
    )
    const kafkaMembers = [own, ...others].flatMap(answer => answer.kafkaMembers)
    addKafkaMembers(views, kafkaMembers)
    return { ...own, partitions: views, kafkaMembers }
  },
}

/** The other nodes to query, or none if this node's response already covers all partitions. */
export function othersUnlessWhole(
  context: BrokerContext,
  topic: string,
  answered: readonly unknown[],
): readonly number[] {
  return answered.length === context.topics.describe(topic).partitions.length ? [] : otherNodes(context)
}

/** @param lists how to list records; undefined to list none */
async function partitionView(
  context: BrokerContext,
  group: ConsumerGroupInfo,
  partition: Partition,
  lists: { readonly keysDeadline: number } | undefined,
): Promise<GroupPartition> {
  const { host } = partition.groups
  const state = host.state(group.id)
  const { highWatermark } = partition.core
  const holders = holdersOf(host, group.id)
  const cursor = cursorOf(group, partition)
  const view = create(GroupPartitionSchema, {
    partition: partition.partition,
    leaderNode: context.nodeId,
    highWatermark: BigInt(highWatermark),
    cursor: BigInt(cursor),
    unsettled: BigInt(state?.unsettledBelow(highWatermark) ?? highWatermark - cursor),
    members: [...holders.members.values()],
  })
  const oldest = state?.firstUnsettled ?? cursor
  await addOldest(view, partition, oldest, state?.firstOpen ?? oldest, state?.listed.size ?? 0)
  if (state === undefined) return view
  const open = openRecords(state).sort((a, b) => a.offset - b.offset)
  const of = (wanted: OpenRecordState): readonly OpenRecord[] => open.filter(record => record.state === wanted)
  const [held, waiting, parked] = [of(HANDED_OUT), of(WAITING), of(PARKED)]
  const shown = (records: readonly OpenRecord[]): OpenRecordMessage[] =>
    records.slice(0, SHOWN_MAX).map(record => openRecordMessage(partition.partition, record, holders))
  view.handedOut = held.length
  view.parked = parked.length
  view.waiting = waiting.length
  view.removed = BigInt(state.removed)
  const isWindowStuck = partition.groups.isWindowStuck(group.id)
  view.full = state.roomForNew <= 0 || isWindowStuck
  view.deferred = BigInt(state.past.deferred.size)
  view.parkedKeys = partition.groups.blocking(group)?.size ?? 0
  view.pausedKeys = state.paused.size
  view.lettersWaiting = partition.groups.letters.waiting(group)
  if (view.lettersWaiting > 0) view.lettersReason = lettersReason(partition, group.id)
  view.stoppedAt = BigInt(state.stoppedAt)
  if (isWindowStuck)
    view.blockingKey =
      (await largestBlockedKey(partition, group)) ?? create(BlockedKeySchema, { records: view.deferred })
  if (lists === undefined) return view
  view.handedOutRecords = shown(held.toSorted((a, b) => a.sinceMs! - b.sinceMs!))
  view.waitingRecords = shown(waiting)
  view.parkedRecords = shown(parked)
  view.failed = shown(open.filter(({ state: of }) => of !== HANDED_OUT)).map(({ record }) => record!)
  await addKeys(
    partition,
    [...view.handedOutRecords, ...view.waitingRecords, ...view.parkedRecords],
    lists.keysDeadline,
  )
  return view
}

/**
 * Adds the timestamps of the oldest unsettled record and the oldest unsettled, unparked one. Trailing stream control
 * records do not count as lag, because some Kafka clients never commit them.
 */
async function addOldest(
  view: GroupPartition,
  partition: Partition,
  oldest: number,
  oldestOpen: number,
  listed: number,
): Promise<void> {
  const end = Number(view.highWatermark)
  const open = oldestOpen < end ? await frameOf(partition, oldestOpen) : undefined
  const isAtEnd =
    open !== undefined && isControlAt(open, oldestOpen) && (await hasOnlyControl(partition, oldestOpen, end))
  if (isAtEnd) view.unsettled = BigInt(listed)
  else if (open !== undefined) view.oldestOpenTime = BigInt(timestampAt(open, oldestOpen))
  const timeMs = oldest === oldestOpen ? view.oldestOpenTime : await timestampOf(partition, oldest)
  if (timeMs !== undefined) view.oldestTime = BigInt(timeMs)
}

export function holdersOf(host: ConsumerHost, group: number): Holders {
  return { members: membersOf(host, group), reportOf: (fence, offset) => host.reportOf(group, fence, offset) }
}

/** The consumer group's members that are connected or still hold records. */
function membersOf(host: ConsumerHost, group: number): ReadonlyMap<number, GroupMember> {
  const views = new Map<number, GroupMember>()
  const view = (member: number): GroupMember => {
    const known = views.get(member) ?? create(GroupMemberSchema, { member: BigInt(member) })
    views.set(member, known)
    return known
  }
  for (const { member, fence, records } of host.state(group)?.handOuts.values() ?? []) {
    const holder = view(member)
    holder.handedOut += records.size
    const since = BigInt(fenceTimeMs(fence))
    if (holder.heldSince === undefined || since < holder.heldSince) holder.heldSince = since
  }
  for (const { member, connection, info, overdueHandlers, done } of host.members(group)) {
    if (connection !== 'open' && !views.has(member)) continue
    const known = view(member)
    known.connected = connection === 'open'
    known.overdueHandlers = overdueHandlers
    known.done = BigInt(done)
    if (info === undefined) continue
    const { joinedMs, ...who } = info
    known.info = create(MemberInfoSchema, who)
    known.joinedTime = BigInt(joinedMs)
  }
  return views
}

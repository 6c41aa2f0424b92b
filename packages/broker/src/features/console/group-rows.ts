/**
 * Paginated list of consumer groups for the console. Each node contributes the counts of the partitions that it leads.
 */
import { create } from '@bufbuild/protobuf'
import {
  type ConsoleService,
  type GroupRow,
  GroupRowSchema,
  ListGroupRowsResponseSchema,
  Permission,
} from '@millrace/proto'
import { groupHealth } from '@millrace/proto/group-health'
import { wallMs } from '@millrace/record/real-timers'
import type { ScatterGatherMethod } from '../../core/cluster/node-call.ts'
import { otherNodes } from '../../core/cluster/other-nodes.ts'
import { groupMessage } from '../groups/group-message.ts'
import type { GroupTotals } from '../groups/group-totals.ts'
import { type Columns, cutRows, isWanted } from './row-page.ts'

const COLUMNS: Columns<GroupRow> = {
  name: ({ group }) => `${group!.topic}/${group!.group}`,
  open: row => row.open + BigInt(row.handedOut + row.waiting + row.parked),
  oldest: row => row.oldestTime,
  parked: row => row.parked,
  members: row => row.members,
  rate: row => row.rate,
}

export const listGroupRows: ScatterGatherMethod<typeof ConsoleService.method.listGroupRows> = {
  handle: async (context, { page, topic: only }, { access }) => {
    const totals = await context.features.console.groups.read()
    const topics = new Map(context.topics.list().map(topic => [topic.id, topic]))
    const groups = context.topics.consumers.list().flatMap(group => {
      const topic = topics.get(group.topicId)
      if (topic === undefined || (only !== '' && topic.name !== only)) return []
      if (!isWanted(`${topic.name}/${group.name}`, page)) return []
      if (access?.may(Permission.KNOW_TOPIC, topic.name, group.name) === false) return []
      const row = create(GroupRowSchema, {
        group: groupMessage(topic, group),
        partitionsMissing: topic.partitions.length,
        rate: context.features.console.history.recent(`group/${topic.name}/${group.name}/done`, wallMs()),
      })
      const known = totals.get(group.id)
      if (known !== undefined) addTotals(row, known)
      return [row]
    })
    return create(ListGroupRowsResponseSchema, { groups })
  },
  others: otherNodes,
  join: ({ topics }, { page, needsAttention }, [own, ...others]) => {
    const rows = new Map(own.groups.map(row => [row.group!.id, row]))
    const partitions = new Map(topics.list().map(({ name, partitions: { length } }) => [name, length]))
    for (const row of others.flatMap(({ groups }) => groups)) {
      const known = rows.get(row.group!.id)
      if (known !== undefined) add(known, row, partitions.get(row.group!.topic) ?? 0)
    }
    const wanted = needsAttention ? own.groups.filter(isUnhealthy) : own.groups
    return { groups: cutRows(wanted, page, COLUMNS), total: wanted.length }
  },
}

function isUnhealthy(row: GroupRow): boolean {
  const time = (ms: bigint | undefined): number | undefined => (ms === undefined ? undefined : Number(ms))
  const counts = {
    ...row,
    isPaused: row.group!.settings!.paused === true,
    open: Number(row.open),
    oldestTime: time(row.oldestTime),
    heldSince: time(row.heldSince),
    missing: row.partitionsMissing,
  }
  return groupHealth(counts, wallMs()).tone !== 'ok'
}

function addTotals(row: GroupRow, totals: GroupTotals): void {
  const { unsettled, handedOut, waiting, parked, removed, oldestMs, heldSinceMs, appended } = totals
  row.partitionsMissing -= totals.partitions
  row.open = BigInt(Math.max(0, unsettled - handedOut - waiting - parked))
  row.handedOut = handedOut
  row.waiting = waiting
  row.delayed = totals.delayed
  row.parked = parked
  row.removed = BigInt(removed)
  row.members = totals.members.size
  row.heldBack = totals.heldBack
  row.stopped = totals.stopped
  row.appended = BigInt(appended)
  row.done = BigInt(appended - unsettled)
  if (Number.isFinite(oldestMs)) row.oldestTime = BigInt(oldestMs)
  if (Number.isFinite(heldSinceMs)) row.heldSince = BigInt(heldSinceMs)
}

function add(row: GroupRow, other: GroupRow, partitions: number): void {
  row.partitionsMissing = Math.max(0, row.partitionsMissing + other.partitionsMissing - partitions)
  row.open += other.open
  row.handedOut += other.handedOut
  row.waiting += other.waiting
  row.delayed += other.delayed
  row.parked += other.parked
  row.removed += other.removed
  row.heldBack += other.heldBack
  row.stopped += other.stopped
  row.appended += other.appended
  row.done += other.done
  row.rate += other.rate
  // Take the maximum: each consumer group member is connected to every node that leads partitions.
  row.members = Math.max(row.members, other.members)
  const oldestTime = earliest(row.oldestTime, other.oldestTime)
  if (oldestTime !== undefined) row.oldestTime = oldestTime
  const heldSince = earliest(row.heldSince, other.heldSince)
  if (heldSince !== undefined) row.heldSince = heldSince
}

function earliest(a: bigint | undefined, b: bigint | undefined): bigint | undefined {
  if (a === undefined || b === undefined) return a ?? b
  return a < b ? a : b
}

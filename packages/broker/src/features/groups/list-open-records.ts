/** Paginated list of a consumer group's open records. Each node reports the partitions that it leads. */
import { create } from '@bufbuild/protobuf'
import {
  GroupService,
  type ListOpenRecordsRequest,
  type ListOpenRecordsResponse,
  ListOpenRecordsResponseSchema,
  type OpenRecord as OpenRecordMessage,
  OpenRecordState,
  Permission,
} from '@millrace/proto'
import { checkNumber, reasonMatcher } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import type { Partition, PartitionInfo, TopicInfo } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { onAllNodes } from '../../core/calls/routing.ts'
import type { Row } from '../../core/calls/row.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { ANSWER_MS, type HandledCall, type ScatterGatherMethod } from '../../core/cluster/node-call.ts'
import { findGroup, type GroupInTopic } from './group-admin.ts'
import { holdersOf, othersUnlessWhole } from './group-view.ts'
import { addKeys, assertKeyCalls, keysDeadline, withKey } from './keys/record-keys.ts'
import { FailureReasons, openRecordMessage, openRecords } from './open-records.ts'

type Method = typeof GroupService.method.listOpenRecords

const SIZE_DEFAULT = 100
/**
 * How long a page waits for a partition that is between two leaders. The last attempt must still end within the 3 s for
 * which the SDK waits.
 */
const LEADER_WAIT_MS = 1_000
const RETRY_MS = 50
/** Shorter than the time that a node waits for the answers of the others. */
const CONFIRM_MS = 800

/**
 * A page has `nodesMissing` unless it covers every partition that it spans. The first page spans all, for its reasons.
 * @throws MillraceError INVALID_ARGUMENT; with a key also PERMISSION_DENIED and UNSUPPORTED
 */
export function listOpenRecords(): Row<Method> {
  const row = onAllNodes(GroupService.method.listOpenRecords, gatherPage)
  const run: Row<Method>['run'] = async (context, request, call) => {
    if (call.forwarded) return row.run(context, request, call)
    if (request.key !== undefined) {
      call.access?.require(Permission.READ, request.topic)
      assertKeyCalls(context)
    }
    const endMs = Math.min(performance.now() + LEADER_WAIT_MS, call.deadline - ANSWER_MS)
    for (;;) {
      const page = await row.run(context, request, call)
      const { nodesMissing = [] } = page
      const mayComplete = nodesMissing.length > 0 && !nodesMissing.some(node => isDown(context, node))
      if (!mayComplete || performance.now() >= endMs || call.signal.aborted) return page
      await sleep(RETRY_MS, call.signal)
    }
  }
  return { ...row, run }
}

const gatherPage: ScatterGatherMethod<Method> = {
  handle: async (context, request, call) =>
    listHere(context, await findGroup(context, request), request, sizeOf(request), call),
  others: (context, { partitions }, { topic }) => othersUnlessWhole(context, topic, partitions),
  join: (context, request, answers) => {
    const topic = context.topics.describe(request.topic)
    const size = sizeOf(request)
    // Two nodes report a partition whose leader has changed between their answers. It counts as missing.
    const reports = Map.groupBy(
      answers.flatMap(answer => answer.partitions),
      partition => partition,
    )
    const seen = new Set([...reports].flatMap(([partition, { length }]) => (length === 1 ? [partition] : [])))
    const records = answers
      .flatMap(answer => answer.records.filter(({ partition }) => seen.has(partition)))
      .sort(byPosition)
    const reasons = new FailureReasons()
    for (const answer of answers)
      for (const { error, records: count, lastTime } of answer.reasons)
        reasons.add(error, count, lastTime === undefined ? undefined : Number(lastTime))
    const page = records.slice(0, size)
    const more = records.length > size || answers.some(answer => answer.more)
    const unseen = topic.partitions.filter(
      ({ partition }) => !seen.has(partition) && spans(request, page, more, partition),
    )
    return {
      records: page,
      reasons: reasons.list(),
      more,
      isByKey: request.key !== undefined,
      partitions: [...seen].sort((a, b) => a - b),
      nodesMissing: [...new Set(unseen.flatMap(partition => missingFor(context, topic, partition)))].sort(
        (a, b) => a - b,
      ),
    }
  },
}

/** Whether a page would differ if the partition had matching records. Other pages need not wait for its leader. */
function spans(
  { afterPartition }: ListOpenRecordsRequest,
  page: readonly OpenRecordMessage[],
  more: boolean,
  partition: number,
): boolean {
  if (afterPartition === undefined) return true
  const last = more ? page.at(-1) : undefined
  return partition >= afterPartition && (last === undefined || partition < last.partition)
}

function sizeOf(request: ListOpenRecordsRequest): number {
  const size = request.size || SIZE_DEFAULT
  checkNumber('pageMax', size, 'max')
  return size
}

/**
 * The nodes to name for a missing partition: its leader, else its disconnected replicas, else all its replicas, as
 * when it has halted.
 */
function missingFor(
  context: BrokerContext,
  topic: TopicInfo,
  { partition, replicas }: PartitionInfo,
): readonly number[] {
  const leader = context.topics.leaderOf(topic.name, partition)
  if (leader !== 0 && leader !== context.nodeId) return [leader]
  const nodes = replicas.map(({ node }) => node)
  const down = nodes.filter(node => isDown(context, node))
  return down.length > 0 ? down : nodes
}

function isDown({ nodeId, isConnected }: BrokerContext, node: number): boolean {
  return node !== nodeId && !isConnected(node)
}

async function listHere(
  context: BrokerContext,
  { topic, group }: GroupInTopic,
  { state: wanted, error, member, afterPartition, afterOffset, key }: ListOpenRecordsRequest,
  size: number,
  call: HandledCall,
): Promise<ListOpenRecordsResponse> {
  const isFirstPage = afterPartition === undefined
  const hasReason = reasonMatcher(error, 'codes')
  const reasons = new FailureReasons()
  const records: OpenRecordMessage[] = []
  const partitions: number[] = []
  const deadline = keysDeadline(call)
  for (const partition of await confirmedPartitions(context, topic)) {
    await yieldIfDue()
    if (!partition.core.leading) continue
    const number = partition.partition
    partitions.push(number)
    // One record beyond the page size is collected, to detect that more follow.
    if (!isFirstPage && (number < afterPartition || records.length > size)) continue
    const { host } = partition.groups
    const state = host.state(group.id)
    if (state === undefined) continue
    const inState = openRecords(state).filter(record => isWanted(record.state, wanted))
    const open = key === undefined ? inState : await withKey(partition, group, inState, key)
    if (isFirstPage) for (const record of open) reasons.add(record.error, 1, record.sinceMs)
    const after = number === afterPartition ? Number(afterOffset) : -1
    const holders = holdersOf(host, group.id)
    const matching = open
      .filter(record => record.offset > after)
      .filter(record => hasReason(record.error))
      .filter(record => member === 0n || record.member === Number(member))
      .sort((a, b) => a.offset - b.offset)
    const page = matching.slice(0, size + 1 - records.length)
    const messages = page.map(record => openRecordMessage(number, record, holders))
    await addKeys(partition, messages, deadline)
    records.push(...messages)
  }
  return create(ListOpenRecordsResponseSchema, {
    records: records.slice(0, size),
    reasons: reasons.list(),
    more: records.length > size,
    partitions,
  })
}

/** The partitions that this node leads, as a majority confirms. A replaced leader would list jobs that have ended. */
async function confirmedPartitions({ topics }: BrokerContext, topic: TopicInfo): Promise<readonly Partition[]> {
  const led = topic.partitions
    .flatMap(({ partition }) => topics.partition(topic.name, partition) ?? [])
    .filter(({ core: { leading } }) => leading)
  const areConfirmed = await Promise.all(led.map(partition => within(CONFIRM_MS, partition.core.readBarrier())))
  return led.filter((_, at) => areConfirmed[at])
}

function isWanted(state: OpenRecordState, wanted: OpenRecordState): boolean {
  return wanted === OpenRecordState.UNSPECIFIED || wanted === state
}

function byPosition(a: OpenRecordMessage, b: OpenRecordMessage): number {
  return a.partition - b.partition || Number(a.record!.offset - b.record!.offset)
}

/** Applies the log entries about flows that affect more than one part of a partition's state. */
import { create } from '@bufbuild/protobuf'
import {
  type AddedJobs,
  AddedJobsSchema,
  type AddressedRecords,
  type AnnouncedJobs,
  type ClosedFlow,
  type ClosedFlows,
  DeletedTopicRowSchema,
  type FlowEnds,
  type FlowTopic,
  type ForgottenJobs,
  LastTransferSchema,
  type ReceivedFlows,
  type WaitingFlow,
} from '@millrace/proto'
import { type FlowName, type Frame, type FrameHeader, framePayload } from '@millrace/record'
import type { PartitionConsumers } from '../../groups/state/partition-consumers.ts'
import { jobsOfRestart, staysOpen } from './closed-flows.ts'
import { flowKey, flowOfKey, flowsIn, jobsByFlow } from './flow-names.ts'
import { outerFlowOf, withSummary } from './last-record.ts'
import { OffsetRanges } from './offset-ranges.ts'
import { targetKey } from './outbox.ts'
import { JOB_ENDS_LEVEL } from './result-levels.ts'
import type { ResultTables } from './result-tables.ts'

/**
 * Where a result is involved, a last record that is replaced or discarded counts as cancelled in its outer flow. That
 * flow may have counted it as sent, and would otherwise wait indefinitely.
 *
 * @param sender the partition of the job whose result the last record is; empty for a record that a client schedules
 */
export function startFlow(tables: ResultTables, flow: WaitingFlow, header: FrameHeader, sender = ''): void {
  const changed = (recordSet: Uint8Array, isCancelled: boolean): void => {
    const outer = countingFlow(tables, recordSet, header)
    if (outer !== undefined)
      tables.jobs.innerFlowChanged(outer, header.timestamp, isCancelled ? 'cancelledFlows' : undefined)
  }
  const replaced = tables.flows.waiting.get(flow.id)
  if (tables.flows.start(flow, header, sender)) {
    if (replaced !== undefined) changed(replaced.recordSet, sender !== '' || replaced.sender !== '')
    changed(flow.recordSet, false)
  } else if (sender !== '') changed(flow.recordSet, true)
}

/**
 * Applies a transfer of last records. Each inner flow among them is a child job that its outer flow has received. The
 * transfer has no effect while one of them has to wait for its id, and its sender then repeats it.
 */
export function receiveFlows(tables: ResultTables, { transfer, flows }: ReceivedFlows, header: FrameHeader): void {
  if (flows.some(({ id }) => tables.flows.delaysRestart(id, header.level))) return
  const { source, number, sourceKey } = transfer!
  const last = { number, endOffset: BigInt(header.baseOffset), timestamp: BigInt(header.timestamp) }
  tables.sources.set(String(source), create(LastTransferSchema, last))
  for (const flow of flows) startFlow(tables, flow, header, sourceKey)
  receiveJobs(tables, transfer!, header.timestamp)
}

/** An inner flow's last record is sent as a child job, so the outer flow keeps waiting while it is in transit. */
export function endFlows(tables: ResultTables, { ends }: FlowEnds, header: FrameHeader): void {
  const { flows, jobs, outbox } = tables
  const { timestamp } = header
  flows.end(ends, header, ({ target, summary }, recordSet) => {
    const name = countingFlow(tables, recordSet, header)
    const outer =
      name && jobs.innerFlowChanged(name, timestamp, target === undefined ? 'cancelledFlows' : 'finishedFlows')
    if (target === undefined) return
    const records = { ...target, recordSet: withSummary(recordSet, summary) }
    outbox.add(records, timestamp, { added: sendJobs(tables, outer ? [outer.key] : [], records, timestamp) })
  })
}

/**
 * Given a flow's last record, returns the outer flow of which it is a job. Undefined if there is none or the outer flow
 * is cancelled.
 */
function countingFlow({ cancelled }: ResultTables, recordSet: Uint8Array, header: FrameHeader): FlowName | undefined {
  const outer = header.level < JOB_ENDS_LEVEL ? undefined : outerFlowOf(recordSet)
  return cancelled.get(outer, header.timestamp) === undefined ? outer : undefined
}

/** A transfer cannot be refused, so its jobs of cancelled flows are stored as cancelled. */
export function storeJobs({ jobs, cancelled }: ResultTables, frame: Frame): void {
  const { baseOffset, timestamp } = frame.header
  const names = flowsIn(framePayload(frame))
  if (names.length === 0) return
  const counted = names.map((name, i) => {
    const flow = cancelled.get(name, timestamp)
    if (flow === undefined) return name
    for (const group of flow.cancelGroups) cancelled.add(group, new OffsetRanges([baseOffset + i, baseOffset + i + 1]))
    return undefined
  })
  jobs.appended(counted, baseOffset, timestamp)
}

/**
 * Counts the records that name one of these flows as its child jobs.
 * @returns undefined if there are none
 */
export function sendJobs(
  { jobs }: ResultTables,
  flows: readonly string[],
  records: AddressedRecords,
  timeMs: number,
): readonly AddedJobs[] | undefined {
  if (flows.length === 0) return undefined
  const children = [...jobsByFlow(records.recordSet)].filter(([key]) => flows.includes(key))
  if (children.length === 0) return undefined
  return children.map(([key, count]) => {
    const flow = jobs.touch(flowOfKey(key), timeMs)
    const added = create(AddedJobsSchema, { key: flow.key, jobs: BigInt(count) })
    jobs.added(flow, 'sent', { ...added, key: targetKey(records) }, timeMs)
    return added
  })
}

/** Counts the child jobs in an outbox transfer as received. Call it after {@link storeJobs} for the same transfer. */
export function receiveJobs({ jobs }: ResultTables, announced: AnnouncedJobs, timeMs: number): void {
  for (const added of announced.added) {
    const flow = jobs.table.get(added.key)
    if (flow !== undefined) jobs.added(flow, 'received', { ...added, key: announced.sourceKey }, timeMs)
  }
}

export function forgetJobs({ jobs }: ResultTables, { flows }: ForgottenJobs): void {
  for (const forgotten of flows) {
    const flow = jobs.table.get(flowKey(forgotten))
    if (flow?.jobs.size === Number(forgotten.appended)) jobs.forget(flow)
  }
}

export function closeJobs(
  tables: ResultTables,
  { topic, topicId, flows }: ClosedFlows,
  groups: Pick<PartitionConsumers, 'get'>,
  timeMs: number,
): void {
  const { jobs, cancelled, flowTopics, outbox } = tables
  if (flows.length === 0) cancelled.removeExpired(timeMs)
  if (flowTopics.get(topic)?.topicId !== topicId) return
  for (const closed of flows) {
    const key = flowKey({ topic, id: closed.id })
    if (staysOpen(tables, key, closed)) continue
    closeFlow(tables, key, closed, groups)
    const sent = jobsOfRestart(outbox, key, closed)
    if (sent === undefined) continue
    const next = jobs.touch({ topic, id: closed.id }, timeMs)
    for (const children of sent) jobs.added(next, 'sent', children, timeMs)
  }
}

function closeFlow(
  { jobs, cancelled, flows: waiting }: ResultTables,
  key: string,
  closed: ClosedFlow,
  groups: Pick<PartitionConsumers, 'get'>,
): void {
  if (closed.untilTime > 0n) cancelled.flows.set(key, closed)
  if (closed.rights.length === 0) waiting.detachInnerFlows(key)
  const flow = jobs.table.get(key)
  if (flow === undefined) return
  for (const group of closed.cancelGroups) {
    const id = [...flow.groups].find(([, { name }]) => name === group)?.[0]
    cancelled.add(group, flow.jobs, id === undefined ? undefined : groups.get(id))
  }
  jobs.forget(flow)
}

/** The jobs of a deleted topic's flows become ordinary records. Those that were cancelled stay so. */
export function forgetTopic(tables: ResultTables, { topic, topicId }: FlowTopic, { baseOffset }: FrameHeader): void {
  const { jobs, flows, cancelled, flowTopics, deletedTopics } = tables
  if (flowTopics.get(topic)?.topicId !== topicId) return
  flowTopics.delete(topic)
  deletedTopics.set(topic, create(DeletedTopicRowSchema, { endOffset: BigInt(baseOffset) }))
  for (const flow of jobs.table.all.values()) {
    if (flow.topic !== topic) continue
    jobs.forget(flow)
    flows.detachInnerFlows(flow.key)
  }
  for (const key of cancelled.flows.all.keys()) if (flowOfKey(key).topic === topic) cancelled.flows.delete(key)
}

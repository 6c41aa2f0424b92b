/** Applies the entries of flows that change several tables of a partition. */
import { create } from '@bufbuild/protobuf'
import {
  type AddedJobs,
  AddedJobsSchema,
  type AddressedRecords,
  type AnnouncedJobs,
  type ClosedFlows,
  type FlowEnds,
  type FlowTopic,
  type ForgottenJobs,
  type WaitingFlow,
} from '@millrace/proto'
import { type Frame, type FrameHeader, framePayload } from '@millrace/record'
import type { PartitionConsumers } from '../../groups/state/partition-consumers.ts'
import { flowKey, flowOfKey, flowsIn } from './flow-names.ts'
import { outerFlowOf, withSummary } from './last-record.ts'
import { OffsetRanges } from './offset-ranges.ts'
import { targetKey } from './outbox.ts'
import { JOB_ENDS_LEVEL } from './result-levels.ts'
import type { ResultTables } from './result-tables.ts'

export function startFlow(tables: ResultTables, flow: WaitingFlow, header: FrameHeader): void {
  if (tables.flows.start(flow, header)) tellOuterFlow(tables, flow.recordSet, false, header)
}

export function endFlows(tables: ResultTables, { ends }: FlowEnds, header: FrameHeader): void {
  tables.flows.end(ends, header, ({ target, summary }, recordSet) => {
    if (target === undefined) tellOuterFlow(tables, recordSet, true, header)
    else tables.outbox.add({ ...target, recordSet: withSummary(recordSet, summary) }, header.timestamp)
  })
}

function tellOuterFlow(
  { jobs, cancelled }: ResultTables,
  recordSet: Uint8Array,
  isCancelled: boolean,
  { level, timestamp }: FrameHeader,
): void {
  const outer = level < JOB_ENDS_LEVEL ? undefined : outerFlowOf(recordSet)
  if (outer !== undefined && cancelled.get(outer, timestamp) === undefined)
    jobs.innerFlowChanged(outer, isCancelled, timestamp)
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

/** Counts the results of the job at `offset` that are jobs of its own flow. @returns undefined: there are none */
export function sendJobs(
  { jobs }: ResultTables,
  offset: number,
  results: AddressedRecords,
  timeMs: number,
): AddedJobs | undefined {
  const flow = jobs.flowOf(offset)
  if (flow === undefined) return undefined
  const { length } = flowsIn(results.recordSet).filter(name => name?.id === flow.id && name.topic === flow.topic)
  if (length === 0) return undefined
  const added = create(AddedJobsSchema, { key: flow.key, jobs: BigInt(length) })
  jobs.added(flow, 'sent', { ...added, key: targetKey(results) }, timeMs)
  return added
}

/** Must follow {@link storeJobs} for the announced transfer. */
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
  { jobs, cancelled, flowTopics }: ResultTables,
  { topic, topicId, flows }: ClosedFlows,
  groups: Pick<PartitionConsumers, 'get'>,
  timeMs: number,
): void {
  if (flows.length === 0) cancelled.removeExpired(timeMs)
  if (flowTopics.get(topic)?.topicId !== topicId) return
  for (const closed of flows) {
    const key = flowKey({ topic, id: closed.id })
    if (closed.cancelGroups.length > 0) cancelled.flows.set(key, closed)
    const flow = jobs.table.get(key)
    if (flow === undefined) continue
    for (const group of closed.cancelGroups) {
      const id = [...flow.groups].find(([, { name }]) => name === group)?.[0]
      cancelled.add(group, flow.jobs, id === undefined ? undefined : groups.get(id))
    }
    jobs.forget(flow)
  }
}

/** The jobs of a deleted topic's flows become ordinary records. Those that were cancelled stay so. */
export function forgetTopic({ jobs, cancelled, flowTopics }: ResultTables, { topic, topicId }: FlowTopic): void {
  if (flowTopics.get(topic)?.topicId !== topicId) return
  flowTopics.delete(topic)
  for (const flow of jobs.table.all.values()) if (flow.topic === topic) jobs.forget(flow)
  for (const key of cancelled.flows.all.keys()) if (flowOfKey(key).topic === topic) cancelled.flows.delete(key)
}

/** Finds the partitions that were added after the cancel of a flow's jobs, and still have to hear of it. Pure. */
import { create } from '@bufbuild/protobuf'
import { FlowState, JobsReportSchema, type ReportJobsRequest, ReportJobsRequestSchema } from '@millrace/proto'
import { TOPIC_LIMITS } from '../../../base/topic-limits.ts'
import type { CatalogueState } from '../../../catalogue/catalogue-state.ts'
import type { FlowTable } from '../state/flow-table.ts'
import { targetKey } from '../state/outbox.ts'
import { RESULT_LIMITS } from '../state/result-limits.ts'
import { partitionsToNotify } from './cancel-scope.ts'

/** Below the index of any real report, so it replaces none. */
const FIRST_INDEX = 1n

/** Empty reports in the name of these partitions. The home closes an ended flow in each partition that reports it. */
export function reportsOfAddedPartitions(
  flows: FlowTable,
  catalogue: CatalogueState,
  timeMs: number,
): ReportJobsRequest[] {
  const requests: ReportJobsRequest[] = []
  const unfilled = new Map<string, ReportJobsRequest>()
  for (const id of flows.ids()) {
    const flow = flows.stateOf(id) === FlowState.CANCELLED ? flows.get(id, timeMs) : undefined
    if (flow === undefined || flow.rights.length === 0) continue
    const sinceMs = Number(flow.endTime) - TOPIC_LIMITS.clockSkewMaxMs
    for (const source of partitionsToNotify(flow, [], catalogue)) {
      const { topic: fromTopic, topicId: fromTopicId, partition: fromPartition } = source
      const { growths } = catalogue.topic(fromTopic)!
      if (!growths.some(({ partitions, timestamp }) => fromPartition >= partitions && timestamp >= sinceMs)) continue
      let request = unfilled.get(targetKey(source))
      if (request === undefined || request.flows.length >= RESULT_LIMITS.flowsAtOnce) {
        request = create(ReportJobsRequestSchema, { fromTopic, fromTopicId, fromPartition, fromIndex: FIRST_INDEX })
        unfilled.set(targetKey(source), request)
        requests.push(request)
      }
      request.flows.push(create(JobsReportSchema, { id }))
    }
  }
  return requests
}

/** When a topic last got more partitions; 0: never. */
export function lastGrowthMs(catalogue: CatalogueState): number {
  let lastMs = 0
  for (const { growths } of catalogue.topics()) lastMs = Math.max(lastMs, growths.at(-1)?.timestamp ?? 0)
  return lastMs
}

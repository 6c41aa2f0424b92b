/** Finds the partitions that were added after a flow's jobs were cancelled, and must still be notified. Pure. */
import { create } from '@bufbuild/protobuf'
import { FlowState, JobsReportSchema, type ReportJobsRequest, ReportJobsRequestSchema } from '@millrace/proto'
import { TOPIC_LIMITS } from '../../../../base/topic-limits.ts'
import type { CatalogueState } from '../../../../catalogue/catalogue-state.ts'
import type { FlowTable } from '../../state/flow-table.ts'
import { targetKey } from '../../state/outbox.ts'
import { RESULT_LIMITS } from '../../state/result-limits.ts'
import { partitionsToNotify } from './cancel-scope.ts'

/**
 * The log index of an empty job report made on behalf of another partition. It is lower than that of any real report,
 * and so never replaces one.
 */
const FIRST_INDEX = 1n

/**
 * Builds empty job reports on behalf of partitions that were added after a flow was cancelled. A report makes the
 * flow's home notify that partition of the cancellation.
 */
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
      if (request === undefined || request.flows.length >= RESULT_LIMITS.flowsPerBatch) {
        request = create(ReportJobsRequestSchema, { fromTopic, fromTopicId, fromPartition, fromIndex: FIRST_INDEX })
        unfilled.set(targetKey(source), request)
        requests.push(request)
      }
      request.flows.push(create(JobsReportSchema, { id }))
    }
  }
  return requests
}

/** When partitions were last added to any topic, or 0. */
export function lastGrowthMs(catalogue: CatalogueState): number {
  let lastMs = 0
  for (const { growths } of catalogue.topics()) lastMs = Math.max(lastMs, growths.at(-1)?.timestamp ?? 0)
  return lastMs
}

/** Atomic appends to several partitions, the results of jobs, and flows. */

import { FlowService, ResultService } from '@millrace/proto'
import type { OpenCalls } from '@millrace/record'
import { LIMITS } from '@millrace/record'
import { reconcileResults } from '@millrace/topics/offline'
import { onPartitionLeaders } from '../../core/calls/routing.ts'
import { onThisNode } from '../../core/calls/row.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { appendAll, withCaller } from './append-all.ts'
import { asPage, describeFlow, endFlow, findOuterFlow, listFlows, shown, startFlow, withCancels } from './flow-calls.ts'
import { closeJobs, describeOutbox, reportJobs, transfer } from './outbox-calls.ts'
import { addResultMetrics } from './result-metrics.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly results: {
      /**
       * The idempotency ids and sequence numbers that this node assigns to `appendAll` calls whose clients send none,
       * by coordinating partition.
       */
      readonly ownCalls: Map<string, OpenCalls>
      /** No flow's home is asked about a last record until this time, because one has failed to answer. */
      homesSilentUntilMs: number
    }
  }
}

const results = ResultService.method
const flows = FlowService.method

export const RESULTS: BrokerFeature<'results'> = {
  createState: () => ({ ownCalls: new Map(), homesSilentUntilMs: 0 }),
  calls: [
    onThisNode(results.appendAll, withCaller(onPartitionLeaders(results.appendAll, appendAll).run)),
    onPartitionLeaders(results.describeOutbox, describeOutbox),
    onPartitionLeaders(results.transfer, transfer),
    onThisNode(flows.startFlow, shown(onPartitionLeaders(flows.startFlow, startFlow).run)),
    onThisNode(flows.describeFlow, shown(onPartitionLeaders(flows.describeFlow, describeFlow).run)),
    onThisNode(flows.listFlows, asPage(onPartitionLeaders(flows.listFlows, listFlows).run)),
    onThisNode(flows.endFlow, shown(withCancels(onPartitionLeaders(flows.endFlow, endFlow).run))),
    onPartitionLeaders(flows.reportJobs, reportJobs),
    onPartitionLeaders(flows.closeJobs, closeJobs),
    onPartitionLeaders(flows.findOuterFlow, findOuterFlow),
  ],
  requestLimits: {
    lists: {
      'AppendAllRequest.keyConditions': LIMITS.recordsPerSetMax,
      'AppendAllRequest.others': 'resultPartitionsMax',
      'StartFlowRequest.after': LIMITS.flowConditionsMax,
      // The list of cancellations can be long: a flow condition without a topic expands to one cancellation per topic.
      'EndFlowRequest.cancels': 4_096,
      'ListFlowsRequest.states': 4,
      'ReportJobsRequest.flows': 1_000,
      'JobsReport.groups': 10_000,
      'JobsReport.sent': 10_000,
      'JobsReport.received': 10_000,
      'TransferRequest.added': LIMITS.recordsPerSetMax,
      'TransferRequest.lastRecords': 1_000,
      'LastRecord.after': LIMITS.flowConditionsMax,
      'AddressedRecords.enclosingFlows': 16,
      'JobsReport.waitingIds': 100,
      'EndFlowRequest.rights': 4_096,
      'CloseJobsRequest.expiring': 1_000,
      'ClosedFlows.flows': 1_000,
      'ClosedFlow.cancelGroups': 10_000,
      'ClosedFlow.awaitedGroups': 10_000,
      'ClosedFlow.rights': 4_096,
    },
    longTexts: {},
  },
  metrics: addResultMetrics,
  memoryBytes: 'only in its replicas',
  // This feature's log entries are included in the `logBytes` of the consumer groups feature.
  logBytes: 'holds nothing',
  restore: reconcileResults,
}

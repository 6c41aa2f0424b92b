/** The calls of the web console, and the history that a node keeps for it. */

import { ConsoleService } from '@millrace/proto'
import { PARTITION_ITEMS_MAX } from '../../core/calls/core-limits.ts'
import { onAllNodes, onPartitionLeaders } from '../../core/calls/routing.ts'
import { onThisNode } from '../../core/calls/row.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { NodeConsole } from './console.ts'
import { describeCaller } from './describe-caller.ts'
import { describeNodes } from './describe-nodes.ts'
import { describeRecord } from './describe-record.ts'
import { getRecords } from './get-records.ts'
import { listGroupRows } from './group-rows.ts'
import { listEvents } from './list-events.ts'
import { readHistory } from './read-history.ts'
import { searchRecords } from './search-records.ts'
import { listTopicRows } from './topic-rows.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly console: NodeConsole
  }
}

const page = ConsoleService.method

export const CONSOLE: BrokerFeature<'console'> = {
  createState: context => new NodeConsole(context),
  calls: [
    onThisNode(page.describeCaller, describeCaller),
    onAllNodes(page.describeNodes, describeNodes),
    onAllNodes(page.listTopicRows, listTopicRows),
    onAllNodes(page.listGroupRows, listGroupRows),
    onAllNodes(page.readHistory, readHistory),
    onAllNodes(page.listEvents, listEvents),
    onThisNode(page.searchRecords, searchRecords),
    onPartitionLeaders(page.getRecords, getRecords),
    onThisNode(page.describeRecord, describeRecord),
  ],
  requestLimits: {
    lists: {
      'ReadHistoryRequest.series': 200,
      'SearchRecordsRequest.terms': 100,
      // A search may leave several unsearched ranges per partition.
      'SearchRecordsRequest.ranges': 2 * PARTITION_ITEMS_MAX,
      'GetRecordsRequest.records': 100,
    },
    longTexts: {},
  },
  metrics: 'no metrics',
  memoryBytes: { console: ({ features }) => features.console.history.bytes + features.console.activity.bytes },
  logBytes: 'holds nothing',
  restore: 'nothing to reconcile',
}

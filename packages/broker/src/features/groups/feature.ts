/** Consumer groups: their administration, their members, and the calls that take and settle records. */

import { ConsoleService, GroupService } from '@millrace/proto'
import { reconcileGroups } from '@millrace/topics/offline'
import { PARTITION_ITEMS_MAX } from '../../core/calls/core-limits.ts'
import { onAllNodes, onCatalogueLeader, onPartitionLeaders } from '../../core/calls/routing.ts'
import { onThisNode } from '../../core/calls/row.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { inAllReplicas } from '../contract/replica-bytes.ts'
import { commitOffsets, committedOffsets } from './committed-offsets.ts'
import { checkNewGroup, createdOnce, createGroup, type GroupCreation } from './create-group.ts'
import { alterGroup, checkSettings, deleteGroup, listGroups } from './group-admin.ts'
import { addGroupMetrics } from './group-metrics.ts'
import { releaseParked, seekGroup, takeBack } from './group-moves.ts'
import { describeGroup } from './group-view.ts'
import { listBlockedKeys } from './keys/blocked-keys.ts'
import { hidingTexts } from './keys/hiding-texts.ts'
import { pauseKey, resumeKey } from './keys/key-pauses.ts'
import { openKeys } from './keys/open-keys.ts'
import { listOpenRecords } from './list-open-records.ts'
import { releaseKey, releaseMatching } from './release-matching.ts'
import { retryNow } from './retry-now.ts'
import { cancelRecord, findRecord } from './single-record.ts'
import { FirstResults } from './take/first-results.ts'
import { settleRecords, withRetries } from './take/settle-records.ts'
import { finishTake, takeRecords } from './take/take-records.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly groups: {
      /** CreateGroup calls in flight on this node, by group and named settings. */
      readonly creations: Map<string, GroupCreation>
      /** Forwarded TakeRecords calls in progress, by member id, so that FinishTake can end them. */
      readonly forwardedTakes: Map<number, AbortController>
      readonly firstResults: FirstResults
    }
  }
}

const groups = GroupService.method

/** Timeout of ReleaseMatching, which must first search the parked records. */
const RELEASE_MS = 30_000
/** Time that a TakeRecords call may take beyond its requested wait. */
const TAKE_MS = 10_000

export const GROUPS: BrokerFeature<'groups'> = {
  createState: () => ({ creations: new Map(), forwardedTakes: new Map(), firstResults: new FirstResults() }),
  calls: [
    onThisNode(groups.createGroup, createdOnce(onCatalogueLeader(groups.createGroup, createGroup, checkNewGroup).run)),
    onCatalogueLeader(groups.alterGroup, alterGroup, checkSettings),
    onCatalogueLeader(groups.deleteGroup, deleteGroup),
    onThisNode(groups.listGroups, listGroups),
    hidingTexts(onAllNodes(groups.describeGroup, describeGroup), ({ partitions }) =>
      partitions.flatMap(one => [
        ...one.handedOutRecords,
        ...one.waitingRecords,
        ...one.parkedRecords,
        ...one.failed,
        one.blockingKey,
      ]),
    ),
    hidingTexts(listOpenRecords(), ({ records }) => records),
    onPartitionLeaders(groups.seekGroup, seekGroup),
    onPartitionLeaders(groups.releaseParked, releaseParked),
    onThisNode(groups.releaseMatching, releaseMatching, { limitMs: () => RELEASE_MS }),
    onThisNode(groups.releaseKey, releaseKey, { limitMs: () => RELEASE_MS }),
    pauseKey(),
    resumeKey(),
    hidingTexts(onPartitionLeaders(groups.listBlockedKeys, listBlockedKeys), ({ keys }) => keys),
    onPartitionLeaders(groups.takeBack, takeBack),
    onPartitionLeaders(groups.cancelRecord, cancelRecord),
    hidingTexts(onPartitionLeaders(groups.findRecord, findRecord), ({ record }) => [record]),
    onPartitionLeaders(groups.openKeys, openKeys),
    onThisNode(groups.commitOffsets, commitOffsets),
    onThisNode(groups.committedOffsets, committedOffsets),
    onThisNode(groups.settleRecords, withRetries(onPartitionLeaders(groups.settleRecords, settleRecords).run), {
      aboveLimits: 'allowed',
    }),
    onThisNode(groups.finishTake, finishTake),
    onThisNode(groups.takeRecords, takeRecords, {
      limitMs: ({ waitMs }) => waitMs + TAKE_MS,
      waits: true,
      aboveLimits: 'waits',
    }),
    onPartitionLeaders(ConsoleService.method.retryNow, retryNow),
  ],
  requestLimits: {
    lists: {
      'ConsumeRequest.joins': PARTITION_ITEMS_MAX,
      'ConsumeRequest.settlements': 65_536,
      'ConsumeRequest.begun': 65_536,
      'ConsumeRequest.accompanied': 65_536,
      'ConsumeRequest.reports': 1_024,
      'PartitionJoin.fences': 65_536,
      // A run-length encoded offset list needs up to two numbers for each record that a consumer group can have open in
      // a partition, plus slack for wide gaps.
      'OffsetRuns.runs': 65_536,
      'SettleRecordsRequest.settlements': 16_384,
      'SettledRecords.results': 'resultPartitionsMax',
      'ReceiptSettlement.results': 'resultPartitionsMax',
      'SeekGroupRequest.partitions': PARTITION_ITEMS_MAX,
      // A request may list twice as many offsets as a consumer group can have open records in one partition.
      'ReleaseParkedRequest.offsets': 32_768,
      'TakeBackRequest.offsets': 32_768,
      'RetryNowRequest.offsets': 32_768,
      'OpenKeysRequest.keys': 65_536,
      'OpenKeysRequest.times': 65_536,
      'CommitOffsetsRequest.positions': 65_536,
      'CommittedOffsetsRequest.positions': 100_000,
    },
    longTexts: {
      'SettledRecords.error': 'cut',
      'ReceiptSettlement.error': 'cut',
      'ListOpenRecordsRequest.error': 'cut',
      'ReleaseMatchingRequest.error': 'cut',
      'ReleaseKeyRequest.error': 'cut',
      'MemberInfo.name': 'cut',
      'RecordReport.note': 'cut',
    },
  },
  metrics: addGroupMetrics,
  memoryBytes: 'only in its replicas',
  logBytes: {
    // Partitions have one byte counter for all log entries without records, so this figure covers schedules and results
    // as well as consumer groups.
    entries: inAllReplicas(({ groups }) => groups.logBytes),
  },
  restore: reconcileGroups,
}

/** The calls that the partitions of this node make to the leaders of other partitions. */

import type { PartitionPeers } from '@millrace/topics'
import { appendAsNode } from '../core/append/append-as-node.ts'
import { askIds } from '../core/append/find-ids.ts'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import { askKept } from '../features/compaction/read-kept.ts'
import { askPausedKeys, sendPause } from '../features/groups/keys/key-pauses.ts'
import { askOpenKeys } from '../features/groups/keys/open-keys.ts'
import { askKeys } from '../features/keys/find-keys.ts'
import { askOuterFlow, sendCloseJobs, sendJobsReport, sendTransfer } from '../features/results/outbox-calls.ts'
import { askUnfinished } from '../features/schedules/find-unfinished.ts'

/**
 * @param context returns the broker's shared state, which is created after the topics but before any partition can lead
 */
export function partitionPeers(context: () => BrokerContext): PartitionPeers {
  return {
    append: (topic, partition, batch) => appendAsNode(context(), topic, partition, batch),
    findIds: (topic, question) => askIds(context(), topic, question),
    findKeys: (topic, partitions, keys) => askKeys(context(), topic, partitions, keys),
    findUnfinished: (topic, question) => askUnfinished(context(), topic, question),
    openKeys: (group, question) => askOpenKeys(context(), group, question),
    pausedKeys: (group, partition) => askPausedKeys(context(), group, partition),
    pauseKey: (group, partition, key) => sendPause(context(), group, partition, key),
    transfer: request => sendTransfer(context(), request),
    reportJobs: request => sendJobsReport(context(), request),
    closeJobs: request => sendCloseJobs(context(), request),
    findOuterFlow: flow => askOuterFlow(context(), flow),
    readKept: (node, request) => askKept(context(), node, request),
  }
}

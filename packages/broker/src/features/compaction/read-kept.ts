/** Transfers kept files between the replicas of a partition. */

import type { ClusterService } from '@millrace/proto'
import type { PartitionPeers } from '@millrace/topics'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { Handler } from '../../core/cluster/node-call.ts'

const ANSWER_TIMEOUT_MS = 10_000

export const readKept: Handler<typeof ClusterService.method.readKept> = async ({ topics }, request) => ({
  data: await topics.compaction.readKept({ ...request, group: Number(request.group) }),
})

export async function askKept(
  { directory }: BrokerContext,
  ...[node, request]: Parameters<PartitionPeers['readKept']>
): Promise<Uint8Array> {
  try {
    const message = { ...request, group: BigInt(request.group) }
    return (await directory.clients(node).cluster.readKept(message, { timeoutMs: ANSWER_TIMEOUT_MS })).data
  } catch (error) {
    throw toMillraceError(error)
  }
}

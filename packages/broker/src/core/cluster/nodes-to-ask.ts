/** The nodes to ask about a partition whose leader this node does not know. */
import type { PartitionInfo } from '@millrace/topics'
import type { BrokerContext } from './broker-context.ts'
import { otherNodes } from './other-nodes.ts'

/**
 * The nodes of the other replicas. Connected ones come first, because a call to a frozen or partitioned node would use up
 * the deadline. Among them, older replicas come first, because a new one knows no leader while its move is queued.
 */
export function nodesToAsk(
  { nodeId, isConnected }: Pick<BrokerContext, 'nodeId' | 'isConnected'>,
  replicas: PartitionInfo['replicas'],
): readonly number[] {
  return replicas
    .filter(({ node }) => node !== nodeId)
    .sort((a, b) => Number(isConnected(b.node)) - Number(isConnected(a.node)) || a.replica - b.replica)
    .map(({ node }) => node)
}

/**
 * The other connected nodes that may lead a partition. A replica that moves away hands its leadership to a remaining one,
 * but the only replica has none, so it may be on any node.
 */
export function nodesThatMayLead(context: BrokerContext, replicas: PartitionInfo['replicas']): readonly number[] {
  return replicas.length === 1 ? otherNodes(context) : nodesToAsk(context, replicas).filter(context.isConnected)
}

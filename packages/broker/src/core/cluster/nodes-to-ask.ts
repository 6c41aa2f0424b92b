/** The order in which a node asks the other replicas of a partition for its leader. */
import type { PartitionInfo } from '@millrace/topics'
import type { BrokerContext } from './broker-context.ts'

/**
 * Connected nodes come first, because a call to a frozen or partitioned node would use up the deadline. Among them, older
 * replicas come first, because a new one knows no leader while its move is queued.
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

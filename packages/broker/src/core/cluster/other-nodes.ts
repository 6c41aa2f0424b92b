import type { BrokerContext } from './broker-context.ts'

type Members = Pick<BrokerContext, 'members' | 'nodeId' | 'isConnected'>

/** The other members of the cluster that this node is connected to. */
export function otherNodes({ members, nodeId, isConnected }: Members): readonly number[] {
  const others = members.nodes().filter(({ node, departed }) => !departed && node !== nodeId && isConnected(node))
  return others.map(({ node }) => node)
}

/** Describes the nodes of the cluster and their addresses, as this node knows them. */
import { create } from '@bufbuild/protobuf'
import { ClusterNodeSchema, type DescribeClusterResponse, DescribeClusterResponseSchema } from '@millrace/proto'
import { wallMs } from '@millrace/record/real-timers'
import { awaitLineage } from '../catalogue/topic-lookup.ts'
import { type BrokerContext, PROTOCOL_MAX, PROTOCOL_MIN } from '../cluster/broker-context.ts'

/**
 * Describes the cluster once this node knows `originClusterId`, the cluster's id before any restore. Clients keep the
 * first value that they receive, so it must not be provisional.
 */
export async function describeClusterForClient(context: BrokerContext): Promise<DescribeClusterResponse> {
  await awaitLineage(context)
  return describeCluster(context)
}

export function describeCluster(context: BrokerContext): DescribeClusterResponse {
  const { directory, nodeId, members } = context
  const departed = new Set(members.nodes().flatMap(entry => (entry.departed ? [entry.node] : [])))
  return create(DescribeClusterResponseSchema, {
    clusterId: context.clusterId,
    originClusterId: context.topics.lineage?.originClusterId ?? context.clusterId,
    node: nodeId,
    nodes: directory.nodes
      .filter(({ node }) => !departed.has(node))
      .map(({ node, clientUrl, peerAddress }) =>
        create(ClusterNodeSchema, {
          node,
          clientUrl,
          peerAddress,
          reachable: node === nodeId || context.isConnected(node),
          unreachableReason: node === nodeId ? '' : (context.connectionProblem(node) ?? ''),
        }),
      ),
    protocolMin: PROTOCOL_MIN,
    protocolMax: PROTOCOL_MAX,
    version: context.version,
    featureLevel: context.topics.featureLevel,
    kafkaAddress: context.kafkaAddress,
    now: BigInt(wallMs()),
  })
}

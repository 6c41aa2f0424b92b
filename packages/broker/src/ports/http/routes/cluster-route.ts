/** GET /v1/cluster: the nodes of the cluster, and the status of the node that answers. */
import { toJson } from '@bufbuild/protobuf'
import { ClusterService, DescribeClusterResponseSchema, NodeStatusResponseSchema } from '@millrace/proto'
import { fieldsIn, NODE_FIELDS } from '@millrace/record'
import { sendJson } from '../http-error.ts'
import { parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

const { describeCluster, nodeStatus } = ClusterService.method

/** Responds in protobuf's JSON mapping, in which 64-bit numbers are strings. */
export async function clusterRoute({ context, call, query, response }: RouteCall): Promise<void> {
  parseQuery(query, [])
  const options = { alwaysEmitImplicit: true }
  const cluster = toJson(DescribeClusterResponseSchema, await call(describeCluster, {}), options) as unknown as Cluster
  const settings = new Map(
    context.members.nodes().map(member => [member.node, fieldsIn(NODE_FIELDS, { rack: '', ...member })]),
  )
  sendJson(response, 200, {
    cluster: { ...cluster, nodes: cluster.nodes.map(node => ({ ...node, ...settings.get(node.node) })) },
    node: toJson(NodeStatusResponseSchema, await call(nodeStatus, {}), options),
  })
}

interface Cluster {
  readonly nodes: readonly { readonly node: number }[]
}

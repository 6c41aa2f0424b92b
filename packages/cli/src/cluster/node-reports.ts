/**
 * Asks every node of a cluster for its status. The addresses that nodes give to clients may lead nowhere from here, as behind
 * a port-forward or a load balancer. Such a node is asked through the addresses that the user has given.
 */
import type { ClusterNode, DescribeClusterResponse, NodeStatusResponse } from '@millrace/proto'
import type { NodeReport } from './cluster-summary.ts'
import { type ClusterTarget, nodeUrl } from './cluster-target.ts'
import { statusOf } from './node-api.ts'

/** @throws MillraceError PERMISSION_DENIED */
export function nodeReports(target: ClusterTarget, cluster: DescribeClusterResponse): Promise<readonly NodeReport[]> {
  return Promise.all(cluster.nodes.map(node => reportOf(target, cluster, node)))
}

async function reportOf(
  target: ClusterTarget,
  { clusterId, nodes }: DescribeClusterResponse,
  { node, clientUrl: url, reachable }: ClusterNode,
): Promise<NodeReport> {
  const wanted = { clusterId, node }
  const direct = await statusOf(target, url)
  if (isStatusOf(direct, wanted)) return { node, url, status: direct }
  // Other nodes have no way to one that they do not reach.
  const silent = direct !== undefined ? [] : reachable ? [url] : nodes.map(({ clientUrl }) => clientUrl)
  const detours = target.urls.filter(given => !silent.some(at => nodeUrl(target, at) === given))
  const asked = detours.map(async through => ({ through, status: await statusThrough(target, through, wanted) }))
  const answer = (await Promise.all(asked)).find(({ status }) => status !== undefined)
  return answer === undefined ? { node, url, status: undefined, isConnected: reachable } : { node, url, ...answer }
}

interface WantedNode {
  readonly clusterId: string
  readonly node: number
}

/**
 * The status of a node, from whichever node answers at `url`. An older one gives only its own.
 *
 * @throws MillraceError PERMISSION_DENIED
 */
export async function statusThrough(
  target: ClusterTarget,
  url: string,
  wanted: WantedNode,
): Promise<NodeStatusResponse | undefined> {
  const answers = await Promise.all([statusOf(target, url, wanted.node), statusOf(target, url)])
  return answers.find(status => isStatusOf(status, wanted))
}

/** An address such as localhost:7070 may lead to another node from here, or to another cluster. */
function isStatusOf(status: NodeStatusResponse | undefined, { clusterId, node }: WantedNode): boolean {
  return status !== undefined && (status.node || node) === node && (status.clusterId || clusterId) === clusterId
}

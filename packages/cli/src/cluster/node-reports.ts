/**
 * Fetches every node's status. A node's advertised address may be unreachable, as behind a port-forward or load
 * balancer. Its status is then relayed through the addresses that the user gave.
 */
import type { ClusterNode, DescribeClusterResponse, NodeStatusResponse } from '@millrace/proto'
import type { NodeReport } from './cluster-summary.ts'
import { type ClusterTarget, nodeUrl } from './cluster-target.ts'
import { askStatus, describeCluster, statusOf } from './node-api.ts'

/**
 * Fetches every node's status.
 * @throws MillraceError PERMISSION_DENIED
 */
export function nodeReports(target: ClusterTarget, cluster: DescribeClusterResponse): Promise<readonly NodeReport[]> {
  return Promise.all(cluster.nodes.map(node => reportOf(target, cluster, node)))
}

/** Like {@link nodeReports}, for a caller that has not described the cluster. */
export async function reportsOf(target: ClusterTarget): Promise<readonly NodeReport[]> {
  return await nodeReports(target, await describeCluster(target))
}

async function reportOf(
  target: ClusterTarget,
  { clusterId, nodes }: DescribeClusterResponse,
  { node, clientUrl: url, reachable }: ClusterNode,
): Promise<NodeReport> {
  const wanted = { clusterId, node }
  const { status: direct, notReady } = await askStatus(target, url)
  if (isStatusOf(direct, wanted)) return { node, url, status: direct }
  // Other nodes cannot relay the status of a node that they cannot reach.
  const silent = direct !== undefined ? [] : reachable ? [url] : nodes.map(({ clientUrl }) => clientUrl)
  const detours = target.urls.filter(given => !silent.some(at => nodeUrl(target, at) === given))
  const asked = detours.map(async through => ({ through, status: await statusThrough(target, through, wanted) }))
  const answer = (await Promise.all(asked)).find(({ status }) => status !== undefined)
  if (answer !== undefined) return { node, url, ...answer }
  return { node, url, status: undefined, isConnected: reachable, ...(notReady !== undefined && { notReady }) }
}

interface WantedNode {
  readonly clusterId: string
  readonly node: number
}

/**
 * Fetches a node's status through whichever node responds at `url`. Older versions return only their own status.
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

/** Checks the origin of a status, since an address such as localhost:7070 may lead to another node or cluster. */
function isStatusOf(status: NodeStatusResponse | undefined, { clusterId, node }: WantedNode): boolean {
  return status !== undefined && (status.node || node) === node && (status.clusterId || clusterId) === clusterId
}

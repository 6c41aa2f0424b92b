/** Whether another node has disk space for more leaderships and replicas, and memory for more state. */
import type { MemoryLevel } from '@millrace/topics'
import type { NodeDirectory } from './node-directory.ts'

const ANSWER_TIMEOUT_MS = 2_000
/**
 * Free disk space that a node needs to take over leaderships, as a multiple of the level at which it refuses appends.
 * With less, it would soon hand them over again.
 */
const FREE_PER_RESERVE = 1.25

/**
 * A disk that hangs counts as full.
 * @throws MillraceError, ConnectError if the node does not answer within 2 s
 */
export async function peerHasDiskSpace(directory: Pick<NodeDirectory, 'clients'>, node: number): Promise<boolean> {
  const { disk, problems } = await directory.clients(node).cluster.nodeStatus({}, { timeoutMs: ANSWER_TIMEOUT_MS })
  if (problems.some(({ code }) => code === 'DISK_STUCK')) return false
  // A node in memory has no disk that could fill up.
  if (disk === undefined) return true
  return disk.acceptsAppends && Number(disk.freeBytes) >= FREE_PER_RESERVE * Number(disk.reserveBytes)
}

/**
 * Derives a peer's memory pressure from its reported problems. Older versions report none and count as `free`.
 * @throws if the peer does not respond within 2 s
 */
export async function peerMemoryLevel(directory: Pick<NodeDirectory, 'clients'>, node: number): Promise<MemoryLevel> {
  const { problems } = await directory
    .clients(node)
    .cluster.nodeStatus({ brief: true }, { timeoutMs: ANSWER_TIMEOUT_MS })
  if (problems.some(({ code }) => code === 'MEMORY_EXHAUSTED')) return 'exhausted'
  return problems.some(({ code }) => code === 'MEMORY_FULL') ? 'full' : 'free'
}

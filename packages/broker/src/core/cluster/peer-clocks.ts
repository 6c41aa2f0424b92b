/** Compares the clocks of the other nodes with that of this node. */
import type { NodeDirectory } from './node-directory.ts'

/** Timeout of a clock query. The measured skew can be off by at most half of it. */
const ANSWER_TIMEOUT_MS = 2_000

export interface OwnClocks {
  wallMs(): number
  monotonicMs(): number
}

/**
 * How many milliseconds the clocks of other nodes are ahead of this node's clock, for the nodes that answer within 2 s.
 * Assumes that request and answer took equally long.
 */
export async function peerSkewsMs(
  directory: Pick<NodeDirectory, 'clients'>,
  nodes: readonly number[],
  clocks: OwnClocks,
): Promise<readonly number[]> {
  const answers = await Promise.all(nodes.map(node => skewOf(directory, node, clocks)))
  return answers.filter(skewMs => skewMs !== undefined)
}

async function skewOf(
  directory: Pick<NodeDirectory, 'clients'>,
  node: number,
  clocks: OwnClocks,
): Promise<number | undefined> {
  const askedMs = clocks.monotonicMs()
  try {
    const answer = await directory.clients(node).cluster.describeCluster({}, { timeoutMs: ANSWER_TIMEOUT_MS })
    // Nodes of earlier versions do not report their time.
    if (answer.now === 0n) return undefined
    return Number(answer.now) - (clocks.wallMs() - (clocks.monotonicMs() - askedMs) / 2)
  } catch {
    // Ignore the failure: unreachable nodes are reported as a separate node problem.
    return undefined
  }
}

/** Waits until the partitions of a topic have leaders, which a new topic does not have yet. */

import { performance, sleep } from '@millrace/record/real-timers'
import type { TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'

const POLL_INTERVAL_MS = 5

/**
 * Resolves when this node knows a leader for each of its partitions of the topic, or after `limitMs`. A leader on this
 * node counts once it serves.
 *
 * @returns whether all partitions have a leader
 */
export async function waitForLeaders(
  { topics, nodeId, stopping }: Pick<BrokerContext, 'topics' | 'nodeId' | 'stopping'>,
  topic: TopicInfo,
  limitMs: number,
): Promise<boolean> {
  const deadline = performance.now() + limitMs
  const here = topic.partitions.filter(({ replicas }) => replicas.some(({ node }) => node === nodeId))
  const hasLeader = ({ partition }: { partition: number }) => {
    const replica = topics.partition(topic.name, partition)
    if (replica === undefined || replica.core.leaderNode === 0) return false
    return replica.core.leading || replica.core.leaderNode !== nodeId
  }
  while (!here.every(hasLeader)) {
    if (performance.now() > deadline || stopping.aborted) return false
    await sleep(POLL_INTERVAL_MS)
  }
  return true
}

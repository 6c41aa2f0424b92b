/** Nodes with real topics in memory and a real client port. Each leads every `count`th partition of a topic; node 1 begins. */
import type { CreateTopic } from '@millrace/topics'
import { MemoryStateStore } from '@millrace/topics/memory'
import { MemoryCluster, type MemoryClusterOptions } from '@millrace/topics/testing'
import { loadConfig } from '../base/config/load-config.ts'
import type { ClusterNodeConfig } from '../base/config/node-config.ts'
import { type ServedTopics, serveTopics } from './serve-topics.ts'

export interface MemoryNode extends ServedTopics {
  readonly cluster: MemoryCluster
}

/** Starts nodes 1 to `count`. `topics.create` resolves when every node knows the leaders of the partitions. */
export async function startMemoryNodes(
  count: number,
  flags: Readonly<Record<string, unknown>> = {},
  options: MemoryClusterOptions = {},
): Promise<readonly MemoryNode[]> {
  const config = loadConfig({ flags })
  const cluster = await MemoryCluster.found(count, () => new MemoryStateStore(), options)
  const places: ClusterNodeConfig[] = []
  const nodes = await Promise.all(
    cluster.ids.map(async (nodeId): Promise<MemoryNode> => {
      const topics = cluster.topics(nodeId)
      const create = topics.create.bind(topics)
      topics.create = async (request: CreateTopic) => {
        const answer = await create(request)
        await cluster.opened(answer.topic)
        return answer
      }
      const node = await serveTopics(nodeId, topics, config, places)
      let closing: Promise<void> | undefined
      const close = (): Promise<void> => {
        closing ??= node.close().then(() => (cluster.ids.includes(nodeId) ? cluster.stop(nodeId) : undefined))
        return closing
      }
      return { ...node, cluster, close, [Symbol.asyncDispose]: close }
    }),
  )
  for (const [i, { url }] of nodes.entries()) places.push({ node: i + 1, clientUrl: url, peerAddress: '127.0.0.1:1' })
  await cluster.onLeader(async leader => leader.waitCatalogue())
  return nodes
}

/** Entries of a partition that the node has accepted and that are not committed. */
export function uncommitted({ topics }: MemoryNode, name: string, partition: number): number {
  const replica = topics.replicas().find(({ topic, partition: number }) => topic === name && number === partition)
  const { lastIndex, commit } = replica!.handle.status()
  return lastIndex - commit
}

/** Nodes of the built program with their defaults, and a topic for the sessions. Readers are spread over all nodes. */
import type { ExtraSettings } from '@millrace/cli'
import { connect, json } from '@millrace/client'
import { startCluster, type TestCluster } from '@millrace/testkit'
import { builtCli } from '../../built-program.ts'
import { commit } from '../../peers/servers/millrace.ts'
import type { Chunk } from '../chunk-plan.ts'
import { ProtocolWriter } from './protocol-writer.ts'
import type { Server, System, SystemSetup } from './system.ts'

export const TOPIC = 'chats'
export const PATH: string = `/v1/streams/${TOPIC}`

export interface NodeServer extends Server {
  readonly url: string
  /** A partition of the topic. */
  readonly leads: boolean
}

/** @param writers by the protocol each request goes to the next node, as behind a load balancer; the SDK finds the leaders */
export async function startMillrace(
  { folder, options: { partitions }, stack }: SystemSetup,
  nodes: 1 | 3,
  writers: 'protocol' | 'sdk',
): Promise<System> {
  const cluster = stack.use(await startNodes(folder, nodes, partitions))
  const size = `${nodes === 1 ? 'one node' : 'three nodes'}, ${partitions === 1 ? 'one partition' : `${partitions} partitions`}`
  const way = writers === 'sdk' ? 'topic.stream() of the SDK' : 'POST to each node in turn'
  return {
    description: `commit ${commit()}, ${size}; ${way}`,
    durable: nodes === 1 ? 'the chunk, synced on the one node' : 'the chunk, synced on at least two of three nodes',
    servers: () => nodesOf(cluster),
    createSession: writers === 'sdk' ? sdkSessions(cluster.urls, stack) : protocolSessions(cluster.urls, stack),
  }
}

function protocolSessions(urls: readonly string[], stack: AsyncDisposableStack): System['createSession'] {
  const writer = stack.use(new ProtocolWriter(urls, PATH))
  return (name, number) => writer.createSession(name, number)
}

function sdkSessions(urls: readonly string[], stack: AsyncDisposableStack): System['createSession'] {
  const topic = stack.adopt(connect(urls), client => client.close()).topic(TOPIC, { value: json<Chunk>() })
  return async (name, number) => {
    const stream = topic.stream(name)
    await stream.create()
    return {
      readUrl: `${urls[number % urls.length]}${PATH}/${name}`,
      append: chunk => stream.append(chunk),
      close: () => stream.close(),
    }
  }
}

/** Resolves when the topic has its leaders. */
export async function startNodes(
  dir: string,
  nodes: number,
  partitions: number,
  settings: ExtraSettings = {},
): Promise<TestCluster> {
  const { LocalCluster: processes } = await builtCli()
  await using stack = new AsyncDisposableStack()
  const cluster = stack.use(await startCluster({ dir, nodes, settings, processes, secure: false }))
  const client = connect(cluster.urls)
  try {
    await client.topics.create(TOPIC, { partitions, keys: true })
  } finally {
    await client.close()
  }
  await cluster.spreadLeaders(TOPIC)
  stack.move()
  return cluster
}

export async function nodesOf(cluster: TestCluster): Promise<NodeServer[]> {
  const leaders = await cluster.leaders(TOPIC)
  return cluster.nodes.map(({ node, pid, url }) => {
    const leads = leaders.includes(node)
    return { name: `${leads ? 'leader' : 'follower'} ${node}`, pid, runsOnNode: true, url, leads }
  })
}

/** Events in which one node lacks what the others know. */
import { rmSync } from 'node:fs'
import type { NodeProcess } from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { type Stage, until } from '../base/stage.ts'
import { allKilled } from './restarts.ts'
import { expireRecords, morePartitions } from './topics.ts'

/** A node is paused while the topics get more partitions. Then they get more again, and all nodes start from their disks. */
export const nodeBehind: ClusterEvent = async (stage, programs) => {
  const { victim, cluster } = stage
  victim.kill('SIGSTOP')
  await morePartitions(stage, programs)
  // Progress is not required here: calls without retries wait for the paused node until their time is over.
  await Promise.all([...stage.topics.keys()].map(topic => cluster.leaders(topic)))
  await programs.ask()
  victim.kill('SIGCONT')
  await cluster.processes.ready()
  await programs.progress(1)
  await morePartitions(stage, programs)
  await allKilled(stage, programs)
}

/** A node is down until the logs no longer have what it needs. It gets snapshots, and then leads all partitions. */
export const fromSnapshot: ClusterEvent = async (stage, programs) => {
  const { victim, others, cluster } = stage
  await victim.crash()
  await programs.progress(1)
  const reach = await expireRecords(stage)
  // Each node trims its log in its next pass.
  await programs.progress(4)
  await victim.restart()
  await until('snapshots', async () => (await stage.metric(victim, 'millrace_snapshots_installed_total')) > 0)
  const drain = async (...flags: readonly string[]): Promise<void> => {
    for (const { node } of others)
      await until('the drain', () => stage.millrace('cluster', 'drain-node', `${node}`, ...flags))
  }
  await drain('--no-wait')
  await until(`node ${victim.node} to lead`, async () => {
    const { partitions } = await cluster.processes.summary()
    return partitions.every(({ topic, leader }) => topic === '' || leader === victim.node)
  })
  await programs.progress()
  await drain('--undo')
  return reach
}

/** A node gives up all its replicas and leaves the cluster. It comes back with an empty folder. */
export const nodeRemoved: ClusterEvent = async (stage, programs) => {
  const { victim, others, client } = stage
  const setReplication = (replication: number): Promise<unknown> =>
    Promise.all([...stage.topics.keys()].map(name => client.topics.alter(name, { replication })))
  await setReplication(2)
  await stage.millrace('cluster', 'remove-node', `${victim.node}`)
  await victim.stop()
  await programs.progress()
  await addNode(stage, victim, others[0]!)
  await setReplication(3)
  await untilThreeVoters(stage)
}

/** Lets a node that has ended join with an empty folder. @param member a node of the cluster that runs */
export async function addNode(stage: Stage, node: NodeProcess, member: NodeProcess): Promise<void> {
  rmSync(node.layout.dataDir, { recursive: true, force: true })
  await stage.millrace('cluster', 'add-node', `${node.node}`, '--no-wait')
  await stage.millrace('init', '--join', member.url, '--config', node.layout.configFile)
  await node.restart()
}

export async function untilThreeVoters({ cluster }: Stage): Promise<void> {
  await until('three voters', async () =>
    (await cluster.processes.summary()).partitions.every(({ voters }) => voters === 3),
  )
}

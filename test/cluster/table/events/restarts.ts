/** Events in which nodes end and come back, and nothing may be lost. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeProcess } from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent, Programs } from '../base/parts.ts'
import { WAIT_MS } from '../base/records.ts'
import { type Stage, until } from '../base/stage.ts'

/** The time in which a question gets its calls under way. */
const STOP_NOTICE_MS = 50

/** Three leaders are killed in a row, the last one that of the catalogue. */
export const leaderChanges: ClusterEvent = async (stage, programs) => {
  const { cluster, topics } = stage
  const anyTopic = (): string => [...topics.keys()][Math.floor(Math.random() * topics.size)]!
  for (const topic of [anyTopic(), anyTopic(), '']) {
    const [leader] = await cluster.leaders(topic)
    await killAndRestart(stage, cluster.nodes[leader! - 1]!, programs)
  }
}

/** The programs get one round with the successors of its leaders. */
export async function killAndRestart(stage: Stage, node: NodeProcess, programs: Programs): Promise<void> {
  await programs.amidWrites()
  await stage.assertNodesRun()
  await node.crash()
  await node.restart()
  await programs.progress(1)
}

/** No node may run. */
async function verifyLogs(stage: Stage): Promise<void> {
  await Promise.all(stage.cluster.nodes.map(({ layout }) => stage.millrace('log', 'verify', layout.dataDir)))
}

/** Each node in turn gets SIGTERM, and is started again. */
export const orderlyStop: ClusterEvent = async (stage, programs) => {
  for (const node of stage.cluster.nodes) {
    await programs.progress(1)
    stage.stopping = node
    await sleep(STOP_NOTICE_MS)
    await programs.amidWrites()
    const exit = await node.stop(WAIT_MS)
    if (exit?.code !== 0) throw new Error(await node.describeEnd())
    stage.stopping = undefined
    await node.restart()
  }
}

/** One node comes back before the others, so the programs call it while the catalogue has no leader. */
export const allKilled: ClusterEvent = async (stage, programs) => {
  await programs.amidWrites()
  await stage.cluster.processes.crash()
  await verifyLogs(stage)
  await stage.victim.start()
  await until('the first node to listen', async () => (await stage.cluster.fetch(`${stage.victim.url}/livez`)).ok)
  await stage.cluster.processes.start()
}

/** Scaled down from an hour to seconds; the runs of lasting trouble show what grows. Afterwards the majority needs the node. */
export const nodeStaysDown: ClusterEvent = async ({ victim, others }, programs) => {
  for (const [node, rounds] of [
    [victim, 8],
    [others[0]!, 1],
  ] as const) {
    await programs.amidWrites()
    await node.crash()
    await programs.progress(rounds)
    await node.restart()
  }
}

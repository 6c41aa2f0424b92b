/** Events in which nodes end and come back, and nothing may be lost. */
import { LeaderFaults } from '../../../packages/testkit/src/chaos/index.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { WAIT_MS } from '../base/records.ts'
import { until } from '../base/stage.ts'

/** Three leaders are killed in a row. The programs get one round with each successor. */
export const leaderChanges: ClusterEvent = async (stage, programs) => {
  const faults = new LeaderFaults(stage.cluster)
  for (const topic of ['jobs', 'orders', ''])
    await faults.kill({ topic, partition: 0 }, async node => {
      await node.restart()
      await programs.progress(1)
    })
}

/** Each node in turn gets SIGTERM, and is started again. */
export const orderlyStop: ClusterEvent = async (stage, programs) => {
  for (const node of stage.cluster.nodes) {
    stage.stopping = node
    await programs.progress(1)
    const exit = await node.stop(WAIT_MS)
    if (exit?.code !== 0) throw new Error(await node.describeEnd())
    stage.stopping = undefined
    await node.restart()
  }
}

/** One node comes back before the others, so the programs call it while the catalogue has no leader. */
export const allKilled: ClusterEvent = async stage => {
  await stage.cluster.processes.crash()
  await stage.victim.start()
  await until('the first node to listen', async () => (await stage.cluster.fetch(`${stage.victim.url}/livez`)).ok)
  await stage.cluster.processes.start()
}

/** Scaled down from an hour to some seconds. What grows in an hour needs the tests of lasting trouble. */
export const nodeStaysDown: ClusterEvent = async (stage, programs) => {
  await stage.victim.crash()
  await programs.progress(8)
  await programs.ask()
  await stage.victim.restart()
}

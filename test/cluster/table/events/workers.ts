/** Events that happen to workers and their jobs. */
import type { ClusterEvent } from '../base/parts.ts'
import { until } from '../base/stage.ts'
import { killAndRestart } from './restarts.ts'

/** The groups are paused and resumed. Then their workers park some jobs, whose keys wait until the retry. */
export const pauseAndRetry: ClusterEvent = async (stage, programs) => {
  const { groups } = stage.client
  const each = (call: (topic: string, group: string) => Promise<unknown>) =>
    Promise.all(programs.groups.map(([topic, group]) => call(topic, group)))
  await each((topic, group) => groups.pause(topic, group))
  await Promise.all([programs.progress(2, name => name !== 'kafka'), programs.ask()])
  stage.parkingChance = 0.5
  await each((topic, group) => groups.resume(topic, group))
  await programs.progress()
  if (programs.groups.some(([topic]) => topic !== 'kafka')) await until('a parked job', () => stage.parked.size > 0)
  stage.parkingChance = 0
  await programs.progress()
  await until('the retry of all jobs', async () => {
    await each((topic, group) => groups.retry(topic, group))
    return stage.parked.size === 0
  })
}

/** Each worker is stopped twice, as in a deployment. */
export const workersStop: ClusterEvent = async (_, programs) => {
  await Promise.all([programs.stopWorkers(), programs.ask()])
  await programs.progress(2)
  await programs.stopWorkers()
}

/** Workers and nodes are killed in turn. Each node dies once, and with it each leader. */
export const workersKilled: ClusterEvent = async (stage, programs) => {
  for (const node of stage.cluster.nodes) {
    await programs.killWorkers()
    await programs.progress()
    await killAndRestart(stage, node, programs)
  }
}

/** The questions erase keys whose handlers run, and hold the handlers while every leader changes. */
export const erasedWhileHandled: ClusterEvent = async (stage, programs) => {
  await programs.ask()
  await stage.cluster.processes.crash()
  await stage.cluster.processes.start()
}

/** Events in which one node forgets records that only one other node has, and that one is the last to start. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { copyFolder, damageLastWrites, setAside, WITNESSED_MS } from '../base/folders.ts'
import type { ClusterEvent, Programs } from '../base/parts.ts'
import { WAIT_MS } from '../base/records.ts'
import { type Stage, until } from '../base/stage.ts'

/** Long enough for two nodes to elect leaders, if they wrongly could. */
const ALONE_MS = 4_000

export const olderFolder: ClusterEvent = async (stage, programs) => {
  const putBack = await copyFolder(stage.victim)
  await Promise.all([programs.progress(), sleep(WITNESSED_MS)])
  await forget(stage, programs, putBack)
  assert.deepEqual(setAside(stage.victim), [], 'the older folder was not rebuilt')
}

export const damagedLastWrite: ClusterEvent = async (stage, programs) => {
  await forget(stage, programs, () => damageLastWrites(stage.victim))
}

async function forget(stage: Stage, programs: Programs, harm: () => void): Promise<void> {
  const { cluster, victim, others } = stage
  const behind = others[0]!
  await stage.assertNodesRun()
  await behind.stop(WAIT_MS)
  await programs.progress(2)
  await programs.amidWrites()
  await cluster.processes.crash()
  harm()
  stage.harmed.add(victim)
  await Promise.all([victim.start(), behind.start()])
  await sleep(ALONE_MS)
  await cluster.processes.start()
  await until('the rebuilds', () => stage.millrace('cluster', 'status'), 500)
  await until('the removal of old files', () => !setAside(victim)?.length)
}

/** Events after which the programs call a new cluster at the old addresses. Both follow the steps of the manual. */
import assert from 'node:assert/strict'
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type NodeProcess, temporaryFolder } from '../../../end-to-end/base/testkit.ts'
import { since } from '../base/findings.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { type Stage, until, VALID_DAYS } from '../base/stage.ts'
import { changeSettings } from './disks.ts'
import { addNode, untilThreeVoters } from './replicas.ts'

/**
 * A backup is made under load, while a node is killed or not, and the programs go on. Then all data folders are lost, and
 * restored.
 */
export const restore: ClusterEvent = async (stage, programs) => {
  const { cluster } = stage
  using folder = temporaryFolder('backup')
  const backup = join(folder.path, 'backup')
  const created = stage.millrace('backup', 'create', '--out', backup, '--json')
  const kill = async (): Promise<void> => {
    await until('the first copy', () => existsSync(`${backup}.partial/groups/1.frames`) || existsSync(backup), 1)
    await stage.victim.crash()
    await stage.victim.restart()
  }
  const [manifest] = await Promise.all([created, Math.random() < 0.5 && kill()])
  const fromMs = Date.parse(JSON.parse(manifest).cutAt)
  await programs.progress()
  await cluster.processes.crash()
  const reach = since(fromMs)
  const { whole, mismatches, lostForks } = JSON.parse(await stage.millrace('backup', 'verify', backup, '--json'))
  assert.deepEqual({ whole, mismatches, lostForks }, { whole: true, mismatches: [], lostForks: [] })
  const restoreAt = ({ layout }: NodeProcess, ...flags: readonly string[]): Promise<string> =>
    stage.millrace('backup', 'restore', backup, '--config', layout.configFile, '--json', ...flags)
  await assert.rejects(restoreAt(stage.victim), /ended with 2: .*is not empty/)
  for (const { layout } of cluster.nodes) rmSync(layout.dataDir, { recursive: true })
  const { clusterId }: { clusterId: string } = JSON.parse(await restoreAt(stage.victim))
  await Promise.all(stage.others.map(node => restoreAt(node, '--cluster-id', clusterId)))
  await cluster.certify(clusterId, VALID_DAYS)
  await cluster.processes.start()
  return reach
}

/** One node falls behind, and the folders of the others are lost. It becomes a cluster of one, and the others join it. */
export const recover: ClusterEvent = async (stage, programs) => {
  const { cluster, victim: survivor, others } = stage
  const fromMs = Date.now()
  await survivorCatchesUp(stage)
  await survivor.crash()
  await programs.progress()
  await cluster.processes.crash()
  const reach = since(fromMs)
  const recovery = ['cluster', 'recover', '--data-dir', survivor.layout.dataDir]
  await assert.rejects(stage.millrace(...recovery), /ended with 2: .*--accept-data-loss/)
  const { clusterId }: { clusterId: string } = JSON.parse(
    await stage.millrace(...recovery, '--accept-data-loss', '--json'),
  )
  await cluster.certify(clusterId, VALID_DAYS)
  let allNodes: readonly { node: number }[] = []
  changeSettings(survivor, (settings: { cluster: { nodes: typeof allNodes } }) => {
    allNodes = settings.cluster.nodes
    settings.cluster.nodes = allNodes.filter(({ node }) => node === survivor.node)
  })
  await survivor.restart()
  changeSettings(survivor, (settings: { cluster: object }) => Object.assign(settings.cluster, { nodes: allNodes }))
  await programs.progress(1)
  for (const node of others) await addNode(stage, node, survivor)
  await untilThreeVoters(stage)
  return reach
}

/** Waits until each of its replicas has had the whole log of its leader once. */
async function survivorCatchesUp({ cluster, victim }: Stage): Promise<void> {
  const inStep = new Set<string>()
  await until(`node ${victim.node} to catch up`, async () => {
    const { partitions } = await cluster.processes.summary()
    for (const { topic, partition, leader, lag } of partitions)
      if (leader === victim.node || lag.get(victim.node) === 0) inStep.add(`${topic}/${partition}`)
    return inStep.size === partitions.length
  })
}

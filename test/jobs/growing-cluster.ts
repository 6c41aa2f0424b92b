/** A cluster that begins with one node, and what an operator does with it from there. */
import { readFileSync, writeFileSync } from 'node:fs'
import { freePorts } from '@millrace/raft-node/testing'
import { LocalCluster, runMillrace, writeNodeConfigs } from '../../packages/testkit/src/index.ts'
import { TOPIC } from './jobs.ts'
import type { JobsRun, RunningJobs } from './run-jobs.ts'

/** Founds and starts the first node alone. The configuration of each node lists only itself. */
export class GrowingCluster extends LocalCluster {
  override configure(): void {
    for (const layout of this.layouts) writeNodeConfigs([layout], {}, this.security)
  }

  override async found(): Promise<string | undefined> {
    const init = ['init', '--config', this.layouts[0]!.configFile, '--json']
    const { exitCode, stdout, stderr } = await runMillrace(init)
    if (exitCode !== 0) throw new Error(stderr)
    return (JSON.parse(stdout) as { adminToken?: string }).adminToken
  }

  override async start(): Promise<void> {
    await this.nodes[0]!.restart()
  }
}

type Step = (run: RunningJobs) => Promise<void>

const GROWTH: readonly Step[] = [
  run => addNodes(run, 2, 3),
  run => operate(run, 'topics', 'alter', TOPIC, '--partitions', '12'),
  async run => {
    await addNodes(run, 4, 5)
    await operate(run, 'cluster', 'balance')
  },
  async run => {
    await operate(run, 'cluster', 'drain-node', '1')
    await run.cluster.nodes[0]!.stop()
    await run.cluster.nodes[0]!.restart()
    await operate(run, 'cluster', 'drain-node', '1', '--undo')
  },
  run => moveAddress(run, 5),
]

export const GROWTH_RUN: JobsRun = {
  cluster: { nodes: 5, processes: GrowingCluster },
  jobsPerSecond: 200,
  processes: 2,
  membersPerProcess: 2,
  seconds: 30,
  everyMs: 2_000,
  rounds: GROWTH.length,
  disturb: (run, round) => GROWTH[round]!(run),
}

/** @throws Error with what the command says when it fails */
async function operate({ cluster }: RunningJobs, ...command: readonly string[]): Promise<void> {
  const { exitCode, stderr } = await runMillrace(command, { env: cluster.env })
  if (exitCode !== 0) throw new Error(`${command.join(' ')}: ${stderr}`)
}

async function addNodes(run: RunningJobs, ...nodes: readonly number[]): Promise<void> {
  for (const node of nodes) {
    await operate(run, 'cluster', 'add-node', String(node), '--no-wait')
    const { configFile } = run.cluster.processes.layouts[node - 1]!
    const { exitCode, stderr } = await runMillrace(['init', '--join', run.cluster.urls[0]!, '--config', configFile])
    if (exitCode !== 0) throw new Error(stderr)
    await run.cluster.nodes[node - 1]!.restart()
  }
}

/** The node comes back at another client port, and only its own configuration says so. */
async function moveAddress(run: RunningJobs, node: number): Promise<void> {
  const { configFile } = run.cluster.processes.layouts[node - 1]!
  const [port] = await freePorts(1)
  const config = JSON.parse(readFileSync(configFile, 'utf8'))
  config.listen.client = `127.0.0.1:${port}`
  const clientUrl = run.cluster.urls[node - 1]!.replace(/\d+$/, String(port))
  config.cluster.nodes[0].clientUrl = clientUrl
  writeFileSync(configFile, JSON.stringify(config))
  await run.cluster.nodes[node - 1]!.stop()
  await operate(run, 'cluster', 'update-node', String(node), '--client-url', clientUrl)
  await run.cluster.nodes[node - 1]!.restart()
}

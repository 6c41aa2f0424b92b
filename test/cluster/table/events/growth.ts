/** A cluster that begins with one node, and what an operator does with it from there. */
import { freePorts, LocalCluster, runMillrace, writeNodeConfigs } from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { changeSettings } from './disks.ts'
import { addNode } from './replicas.ts'
import { morePartitions } from './topics.ts'

/** Founds and starts the first node alone. The configuration of each node lists only itself. */
export class GrowingCluster extends LocalCluster {
  override configure(): void {
    for (const layout of this.layouts) writeNodeConfigs([layout], this.settings, this.security)
  }

  override async found(): Promise<string | undefined> {
    const { exitCode, stdout, stderr } = await runMillrace(['init', '--config', this.layouts[0]!.configFile, '--json'])
    if (exitCode !== 0) throw new Error(stderr)
    return (JSON.parse(stdout) as { adminToken?: string }).adminToken
  }

  override async start(): Promise<void> {
    await this.nodes[0]!.restart()
  }
}

/** Nodes, replicas and partitions are added, one node is drained, and another one moves to a new address. */
export const growth: ClusterEvent = async (stage, programs) => {
  const [first, ...others] = stage.cluster.nodes
  for (const node of others) {
    await addNode(stage, node, first!)
    await programs.progress()
    if (node.node === 3) await morePartitions(stage, programs)
  }
  await stage.millrace('cluster', 'balance')
  await stage.millrace('cluster', 'drain-node', '1')
  await first!.stop()
  await first!.restart()
  await stage.millrace('cluster', 'drain-node', '1', '--undo')

  const last = others.at(-1)!
  const [port] = await freePorts(1)
  const clientUrl = last.url.replace(/\d+$/, String(port))
  changeSettings(last, ({ listen, cluster }: { listen: object; cluster: { nodes: object[] } }) => {
    Object.assign(listen, { client: `127.0.0.1:${port}` })
    Object.assign(cluster.nodes[0]!, { clientUrl })
  })
  await last.stop()
  await stage.millrace('cluster', 'update-node', String(last.node), '--client-url', clientUrl)
  await last.restart()
}

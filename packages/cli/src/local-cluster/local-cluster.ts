/**
 * A cluster of local node processes, used by `dev`, `tour` and the testkit. It is founded once and can be restarted
 * from its folder. It only ever stops processes that it started.
 */

import { type ClusterSummary, summarize } from '../cluster/cluster-summary.ts'
import { type ClusterTarget, clusterTarget } from '../cluster/cluster-target.ts'
import { statusOf } from '../cluster/node-api.ts'
import { foundCluster } from './founding.ts'
import type { ExtraSettings, LocalSecurity, NodeLayout, NodePorts } from './node-layout.ts'
import { layOutNodes, writeNodeConfigs } from './node-layout.ts'
import { NodeProcess } from './node-process.ts'

export interface LocalClusterOptions {
  /** Parent of the nodes' folders. */
  readonly folder: string
  /** The ports of each node, in order of node id. */
  readonly ports: readonly NodePorts[]
  readonly settings?: ExtraSettings
  /** TLS and authentication settings. By default, both are off. */
  readonly security?: LocalSecurity
}

export class LocalCluster {
  readonly layouts: readonly NodeLayout[]
  /** The node processes. Index 0 is node 1. */
  readonly nodes: readonly NodeProcess[]
  /** Addresses and credentials for calling the cluster from this process. */
  readonly target: ClusterTarget<string>
  protected readonly settings: ExtraSettings
  protected readonly security: LocalSecurity | undefined

  constructor(options: LocalClusterOptions) {
    const { folder, ports, security } = options
    this.layouts = layOutNodes(folder, ports, security === undefined ? 'http' : 'https')
    const urls = this.layouts.map(({ clientUrl }) => clientUrl)
    this.target = clusterTarget(urls, security && (security.access ?? { tls: this.layouts[0]!.tls }))
    this.nodes = this.layouts.map(layout => new NodeProcess(layout, this.target.credentials))
    this.settings = options.settings ?? {}
    this.security = security
  }

  get urls(): string[] {
    return this.nodes.map(node => node.url)
  }

  /** Writes the nodes' config files. Call it before every start, since the addresses may have changed. */
  configure(): void {
    writeNodeConfigs(this.layouts, this.settings, this.security)
  }

  /**
   * Founds the cluster in empty data folders. No node may be running.
   *
   * @returns the first administrator's token, if authentication is on
   */
  async found(): Promise<string | undefined> {
    return await foundCluster(this.layouts)
  }

  /** Starts all nodes that do not run and waits until each serves. */
  async start(signal?: AbortSignal): Promise<void> {
    const down = this.nodes.filter(node => !node.running)
    await Promise.all(down.map(node => node.start()))
    await this.ready(signal)
  }

  /** Resolves when every node serves. */
  async ready(signal?: AbortSignal): Promise<void> {
    await Promise.all(this.nodes.map(node => node.ready(signal)))
  }

  /** Sends SIGTERM to all nodes, and SIGKILL after `graceMs`. Resolves when all have exited. */
  async stop(graceMs: number = 10_000): Promise<void> {
    await Promise.all(this.nodes.map(node => node.stop(graceMs)))
  }

  /** Sends SIGKILL to all nodes simultaneously. */
  async crash(): Promise<void> {
    for (const node of this.nodes) node.kill('SIGKILL')
    await Promise.all(this.nodes.map(node => node.crash()))
  }

  /** Fetches and summarises the statuses of the running nodes. */
  async summary(): Promise<ClusterSummary> {
    return summarize(
      await Promise.all(
        this.nodes.map(async ({ node, url }) => ({
          node,
          url,
          status: await statusOf(this.target, url),
        })),
      ),
    )
  }
}

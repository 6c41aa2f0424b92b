/** Kills and freezes the leaders of partitions. Faults happen one at a time, so a majority of the nodes always runs. */
import type { NodeProcess } from '@millrace/cli'
import type { TestCluster } from '../start-cluster.ts'

export interface FaultTarget {
  readonly topic: string
  /** Default: a random partition. */
  readonly partition?: number
}

/** The end of a series of faults: after a time, or after a number of kills. */
export type FaultsEnd = { readonly seconds: number } | { readonly kills: number }

export class LeaderFaults {
  kills = 0
  freezes = 0
  readonly #cluster: TestCluster
  #previous: Promise<void> = Promise.resolve()

  constructor(cluster: TestCluster) {
    this.#cluster = cluster
  }

  /**
   * Kills the leader with SIGKILL.
   *
   * @param recover must restart the node; the next fault waits for it. Default: restarts at once, and waits until all
   *   nodes serve
   */
  kill(target: FaultTarget, recover?: (node: NodeProcess) => Promise<void>): Promise<void> {
    return this.#atLeader(target, async node => {
      await node.crash()
      this.kills++
      if (recover !== undefined) return await recover(node)
      await node.restart()
      await this.#cluster.processes.ready()
    })
  }

  /** Stops the leader with SIGTERM and starts it again. */
  restart(target: FaultTarget): Promise<void> {
    return this.#atLeader(target, async node => {
      await node.stop()
      await node.restart()
      await this.#cluster.processes.ready()
    })
  }

  /** Suspends the leader with SIGSTOP until `whileFrozen` resolves. */
  freeze(target: FaultTarget, whileFrozen: () => Promise<void>): Promise<void> {
    return this.#atLeader(target, async node => {
      node.kill('SIGSTOP')
      this.freezes++
      await whileFrozen()
      node.kill('SIGCONT')
    })
  }

  /** Calls `disturb` with rounds from 0 until the end is reached. A round that has begun is completed. */
  async repeat(end: FaultsEnd, disturb: (round: number) => Promise<void>): Promise<void> {
    const startMs = performance.now()
    const isOver = (): boolean =>
      'kills' in end ? this.kills >= end.kills : performance.now() - startMs >= end.seconds * 1_000
    for (let round = 0; !isOver(); round++) await disturb(round)
  }

  /** @throws Error if a node has ended on its own. Must not be called during a fault */
  async assertNodesRun(): Promise<void> {
    for (const node of this.#cluster.nodes) if (!node.running) throw new Error(await node.describeEnd())
  }

  /** Once a fault has failed, all later ones fail with its error, since its node may still be down. */
  #atLeader({ topic, partition }: FaultTarget, fault: (node: NodeProcess) => Promise<void>): Promise<void> {
    this.#previous = this.#previous.then(async () => {
      await this.assertNodesRun()
      const leaders = await this.#cluster.leaders(topic)
      const leader = leaders[partition ?? Math.floor(Math.random() * leaders.length)]!
      await fault(this.#cluster.nodes[leader - 1]!)
    })
    return this.#previous
  }
}

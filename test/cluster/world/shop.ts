/** The cluster on which the schedules of recovery run, and what they do to its nodes. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, text } from '@millrace/client'
import { type NodeProcess, runMillrace, startCluster, type TestCluster } from '../../end-to-end/base/testkit.ts'
import { newestSegment, setAside, WITNESSED_MS } from '../table/base/folders.ts'
import { until } from '../table/base/stage.ts'

/** The Raft group of the topic `orders`. */
export const ORDERS = 1
/** Longer than two elections. */
export const WAIT_MS = 8_000

/** A schedule uses as many nodes as it has asked for. */
export type Opened = [Shop, NodeProcess, NodeProcess, NodeProcess, NodeProcess, NodeProcess]

/** A cluster with the topic `orders`, which has one partition on all nodes and the record `first`. */
export class Shop {
  readonly cluster: TestCluster
  readonly client: Client

  /** A new client knows nothing of the records that a restore has taken back. */
  constructor(cluster: TestCluster) {
    this.cluster = cluster
    this.client = cluster.connect()
  }

  static async open(nodes = 3): Promise<Opened> {
    const shop = new Shop(await startCluster({ nodes, secure: false }))
    await shop.client.topics.create('orders', { partitions: 1, replication: nodes, keys: true })
    await shop.append('first')
    await sleep(WITNESSED_MS)
    return [shop, ...shop.cluster.nodes] as Opened
  }

  async append(value: string, topic = 'orders'): Promise<void> {
    await this.client.topic(topic, { value: text }).append({ key: value.slice(0, 20), value })
  }

  /** Appends a record, and waits until the running nodes can witness that. */
  async witness(value: string): Promise<void> {
    await this.append(value)
    await sleep(WITNESSED_MS)
  }

  async values(topic = 'orders'): Promise<string[]> {
    const batches = await Array.fromAsync(this.client.topic(topic, { value: text }).read({ from: 'earliest' }))
    return batches.flatMap(({ records }) => Array.from(records, ({ value }) => value))
  }

  async assertValues(expected: readonly string[], topic = 'orders'): Promise<void> {
    assert.deepEqual(await this.values(topic), expected)
  }

  /** Starts these nodes, which must not elect a leader. */
  async assertWaiting(...nodes: readonly NodeProcess[]): Promise<void> {
    await Promise.all(nodes.map(node => node.start()))
    await sleep(WAIT_MS)
    const { partitions } = await this.cluster.processes.summary()
    assert.equal(partitions.find(({ topic }) => topic === 'orders')?.leader ?? 0, 0, 'the partition has a leader')
  }

  async millrace(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await runMillrace(args, { env: this.cluster.env })
    assert.equal(exitCode, 0, stdout + stderr)
    return stdout
  }

  async status(): Promise<string> {
    return (await runMillrace(['cluster', 'status'], { env: this.cluster.env })).stdout
  }

  /** Starts all nodes, and waits until the cluster is healthy and has no files aside. @returns the nodes that were rebuilt */
  async heal(): Promise<number[]> {
    const { nodes, processes } = this.cluster
    await Promise.all(nodes.filter(node => !node.running).map(node => node.start()))
    await processes.ready()
    await until('a healthy cluster', async () => (await this.millrace('cluster', 'status')).includes('Healthy'), 500)
    await until('the removal of old files', () => nodes.every(node => !setAside(node)?.length))
    return nodes.filter(setAside).map(({ node }) => node)
  }
}

export const stop = (...nodes: readonly NodeProcess[]) => Promise.all(nodes.map(node => node.stop()))
export const crash = (...nodes: readonly NodeProcess[]) => Promise.all(nodes.map(node => node.crash()))
export const restart = (...nodes: readonly NodeProcess[]) => Promise.all(nodes.map(node => node.restart()))

/** Changes the bytes of a record in the newest segment of `orders`. */
export function changeRecord(node: NodeProcess, value: string, change: (bytes: Buffer, at: number) => void): void {
  const path = newestSegment(node, ORDERS)!
  const bytes = readFileSync(path)
  assert.ok(bytes.includes(value), `${path} lacks the record`)
  change(bytes, bytes.indexOf(value))
  writeFileSync(path, bytes)
}

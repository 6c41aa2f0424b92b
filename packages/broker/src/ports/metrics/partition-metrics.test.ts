/** A missing node or replica shows in the metrics of the others. */
import type { GroupHandle } from '@millrace/raft-node'
import type { Topics } from '@millrace/topics'
import { Registry } from '@prometheus-io/client'
import { beforeEach, expect, test } from 'vitest'
import { seeReplicas } from '../../core/problems/seen-replicas.ts'
import { addPartitionMetrics } from './partition-metrics.ts'

interface Follower {
  readonly learner: boolean
  recentlyActive: boolean
  match: number
  isStalled?: true
}

const LAST_INDEX = 1_000
let followers: Follower[]
let leaderNode: number
let reached: number[]

/** Node 1 leads a partition on all three nodes; another one is on node 3 only. */
const topics = {
  list: () => [
    { name: 'orders', config: { replication: 3 }, partitions: [{ replicas: [{ node: 1 }, { node: 2 }, { node: 3 }] }] },
    { name: 'scratch', config: { replication: 1 }, partitions: [{ replicas: [{ node: 3 }] }] },
  ],
  replicas: () => {
    const status = () => ({ followers, lastIndex: LAST_INDEX })
    const log = { segments: () => [] }
    const handle = { leading: leaderNode === 1, leaderNode, status, log } as unknown as GroupHandle
    return [{ topic: 'orders', partition: 0, handle, highWatermark: 0 }]
  },
} as unknown as Topics

async function values(): Promise<readonly number[]> {
  const registry = new Registry()
  const members = {
    // Node 4 is admitted and has never joined, so no metric counts it.
    nodes: () =>
      [1, 2, 3, 4].map(node => ({
        node,
        admits: node === 4,
        awaited: node === 4,
        removed: false,
        departed: false,
        drained: false,
      })),
  }
  const seen = () => seeReplicas(topics)
  addPartitionMetrics(registry, { nodeId: 1, topics, seen, members, isConnected: node => reached.includes(node) })
  const all = await registry.getMetricsAsJSON()
  return ['under_replicated_partitions', 'leaderless_partitions', 'unreachable_nodes'].map(
    name => all.find(metric => metric.name === `millrace_${name}`)!.values[0]!.value,
  )
}

beforeEach(() => {
  followers = [2, 3].map(() => ({ learner: false, recentlyActive: true, match: LAST_INDEX }))
  leaderNode = 1
  reached = [2, 3]
})

test('all are 0 while every replica is there', async () => {
  expect(await values()).toEqual([0, 0, 0])
})

test('a lost node leaves partitions with too few replicas, and those that only it had without a leader', async () => {
  followers[1]!.recentlyActive = false
  reached = [2]
  expect(await values()).toEqual([1, 1, 1])
})

test('a replica that is far behind does not count, nor does one that is still being made', async () => {
  followers[0]!.match = LAST_INDEX - 65
  expect(await values()).toEqual([1, 0, 0])
  followers = [{ ...followers[1]! }, { learner: true, recentlyActive: true, match: LAST_INDEX }]
  expect(await values()).toEqual([1, 0, 0])
})

test('a replica that is one entry behind counts until it stalls', async () => {
  followers[0]!.match = LAST_INDEX - 1
  expect(await values()).toEqual([0, 0, 0])
  followers[0]!.isStalled = true
  expect(await values()).toEqual([1, 0, 0])
})

test('a partition here without a leader is counted', async () => {
  leaderNode = 0
  expect(await values()).toEqual([0, 1, 0])
})

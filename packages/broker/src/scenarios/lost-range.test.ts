// @module-tag slow
/** Records that are damaged on every replica, in an entry that none has applied. On real sockets and files. */

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { ClusterService } from '@millrace/proto'
import { crc32, MillraceError } from '@millrace/record'
import type { AppendBatch, Partition, TopicHost } from '@millrace/topics'
import { afterEach, expect, test, vi } from 'vitest'
import { isLeaderMoved } from '../core/cluster/not-leader.ts'
import { clusterConfigs, type DurableCluster, durableClusterOf } from '../testing/durable-cluster.ts'

const FLAGS = { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 }
const POLL = { interval: 20, timeout: 20_000 }
const RECORDS = 12
const DAMAGED = 5

let cluster: DurableCluster
afterEach(async () => cluster.close())

const host = (node: number): TopicHost => cluster.nodes[node - 1]!.context.topics as TopicHost
const NODES = [1, 2, 3]

/** Undefined until the node has detected it. */
function orders(node: number): Partition | undefined {
  try {
    return host(node).partition('orders', 0)
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC') return undefined
    throw error
  }
}

function batchOf(sequence: number, retry = false): AppendBatch {
  const payload = Buffer.from(`value ${sequence}.`.padEnd(300, '.'))
  const producer = { id: Buffer.alloc(16, 7), epoch: 0, sequence, retry }
  return { payload, payloadCrc: crc32(payload), codec: 0, count: 1, producer }
}

/** The answer of the leader. */
async function append(batch: AppendBatch): Promise<unknown> {
  let answer: unknown
  await vi.waitUntil(async () => {
    for (const node of NODES) {
      const partition = orders(node)
      if (partition?.core.leading !== true) continue
      answer = await new Promise(resolve => partition.append(batch, { stored: resolve, failed: resolve }))
      return true
    }
    return false
  }, POLL)
  return answer
}

/** Flips a bit of a record in the log of every replica. */
function damage(value: number): void {
  for (const { dataDir } of cluster.configs) {
    const groups = join(dataDir, 'log', 'groups')
    const segments = readdirSync(groups).flatMap(group =>
      readdirSync(join(groups, group))
        .filter(name => name.endsWith('.log'))
        .map(name => join(groups, group, name)),
    )
    const holding = segments.filter(file => readFileSync(file).includes(`value ${value}.`))
    expect(holding).toHaveLength(1)
    const bytes = readFileSync(holding[0]!)
    bytes[bytes.indexOf(`value ${value}.`)]! ^= 1
    writeFileSync(holding[0]!, bytes)
  }
}

test('an operator can give them up on every replica, and the partition continues without its producers', {
  timeout: 60_000,
}, async () => {
  cluster = await durableClusterOf(await clusterConfigs(3, FLAGS))
  await Promise.all(NODES.map(node => cluster.start(node)))
  // The first leader may hand over at once.
  await vi.waitUntil(async () => {
    const leading = NODES.find(node => host(node).catalogue.leading)
    if (leading === undefined) return false
    const creating = host(leading).create({ name: 'orders', config: { partitions: 1 }, ifNotExists: true })
    return await creating.then(
      () => true,
      error => {
        if (!isLeaderMoved(error)) throw error
        return false
      },
    )
  }, POLL)
  for (let sequence = 0; sequence < RECORDS; sequence++) {
    expect(await append(batchOf(sequence))).toMatchObject({ baseOffset: sequence })
    // One by one, so that each is written separately on all nodes.
    await vi.waitUntil(() => NODES.every(node => orders(node)?.core.highWatermark === sequence + 1), POLL)
  }
  for (const node of NODES) await cluster.stop(node)
  damage(DAMAGED)
  for (const { dataDir } of cluster.configs) rmSync(join(dataDir, 'state'), { recursive: true })
  await Promise.all(NODES.map(node => cluster.start(node)))
  const clients = cluster.nodes.map(node =>
    createClient(ClusterService, createConnectTransport({ baseUrl: node!.url, httpVersion: '2' })),
  )
  /** From the called node, or from the leader that it calls. */
  const giveUp = async (client: (typeof clients)[number], acceptDataLoss: boolean): Promise<unknown> => {
    for (;;) {
      try {
        return await client.giveUpRange({ topic: 'orders', partition: 0, acceptDataLoss })
      } catch (error) {
        // Until there is a leader, and it has detected the damage.
        if (
          !/NO_LEADER|no leader|does not lead|only the leader|being transferred|no damaged or failing/.test(
            String(error),
          )
        )
          throw error
      }
      await new Promise(resolve => setTimeout(resolve, POLL.interval))
    }
  }
  const range = { firstOffset: BigInt(DAMAGED), nextOffset: BigInt(DAMAGED + 1) }
  for (const client of clients) expect(await giveUp(client, false)).toMatchObject(range)
  expect(NODES.map(node => orders(node)!.core.highWatermark)).toEqual([DAMAGED, DAMAGED, DAMAGED])
  expect(await giveUp(clients[0]!, true)).toMatchObject(range)

  // Must not be accepted: earlier batches of the producer may be among the lost records.
  expect(await append(batchOf(RECORDS))).toMatchObject({ code: 'PRODUCER_UNKNOWN' })
  expect(await append(batchOf(0, true))).toMatchObject({ code: 'PRODUCER_UNKNOWN' })
  const next = { ...batchOf(0), producer: { id: Buffer.alloc(16, 8), epoch: 0, sequence: 0 } }
  expect(await append(next)).toMatchObject({ baseOffset: RECORDS })
  await vi.waitUntil(() => NODES.every(node => orders(node)?.core.highWatermark === RECORDS + 1), POLL)
  for (const node of NODES) {
    const partition = orders(node)!
    await expect(partition.core.read(DAMAGED, 1_000)).rejects.toMatchObject({
      code: 'RANGE_DAMAGED',
      details: { firstOffset: DAMAGED, nextOffset: DAMAGED + 1 },
    })
    expect((await partition.core.read(0, 1_000_000)).nextOffset).toBe(DAMAGED)
    expect((await partition.core.read(DAMAGED + 1, 1_000_000)).frames.length).toBeGreaterThan(0)
  }
  const hashes = (): string[] =>
    NODES.map(node =>
      JSON.stringify(
        host(node)
          .stateHashes()
          .filter(({ group }) => group !== 0),
      ),
    )
  await expect.poll(() => new Set(hashes()).size, POLL).toBe(1)
  for (const node of NODES) await cluster.stop(node)
  await Promise.all(NODES.map(node => cluster.start(node)))
  expect(await append(batchOf(0, true))).toMatchObject({ code: 'PRODUCER_UNKNOWN' })
  await expect.poll(() => new Set(hashes()).size, POLL).toBe(1)
})

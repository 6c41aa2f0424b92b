/** Schedules in which all nodes have so little processor time that their event loops are late. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, text } from '@millrace/client'
import { currentWorld } from '../../../packages/testkit/src/world/index.ts'
import { startCluster, type TestCluster } from '../../end-to-end/base/testkit.ts'
import { VALID_DAYS } from '../table/base/stage.ts'
import { Shop } from './shop.ts'

const TOPICS = Array.from({ length: 80 }, (_, n) => `t${n}`)
/** Sixty times the usual time of an event. */
const STARVED_EVENT_US = 3_600
const LIMIT_MS = 240_000

type Call = (client: Client, topic: string) => Promise<unknown>

const append: Call = (client, topic) => client.topic(topic, { value: text }).append({ value: 'x' })
const read: Call = (client, topic) => Array.fromAsync(client.topic(topic, { value: text }).read({ from: 'earliest' }))

async function starvedCluster(): Promise<TestCluster> {
  const cluster = await startCluster({ nodes: 3, secure: true, validDays: VALID_DAYS })
  const client = cluster.connect()
  await Promise.all(TOPICS.map(topic => client.topics.create(topic, { partitions: 1 })))
  await client.close()
  await sleep(3_000)
  for (const { node } of cluster.nodes) currentWorld()!.host(`node-${node}`).eventUs = STARVED_EVENT_US
  return cluster
}

/** Makes the call for each topic with a new client, and repeats it after errors. */
async function callAll(cluster: TestCluster, call: Call, atOnce = TOPICS.length): Promise<void> {
  await using client = cluster.connect()
  const startedMs = Date.now()
  const repeat = (topic: string): Promise<unknown> =>
    call(client, topic).catch(async (error: unknown) => {
      assert.ok(Date.now() - startedMs < LIMIT_MS, `${topic} still fails after ${LIMIT_MS} ms: ${error}`)
      await sleep(1_000)
      return await repeat(topic)
    })
  const waiting = TOPICS.values()
  const lane = async (): Promise<void> => {
    for (const topic of waiting) await repeat(topic)
  }
  await Promise.all(Array.from({ length: atOnce }, lane))
}

/** Each fails by throwing. */
export const STARVED: Readonly<Record<string, () => Promise<void>>> = {
  async 'starved nodes finish a few appends at a time, a burst of them, and one of reads'() {
    const cluster = await starvedCluster()
    await callAll(cluster, append, 8)
    await callAll(cluster, append)
    await callAll(cluster, read)
  },

  async 'starved nodes become healthy after a kill of all, while a program keeps trying'() {
    const cluster = await starvedCluster()
    await cluster.processes.crash()
    await Promise.all([callAll(cluster, append), ...cluster.nodes.map(node => node.start())])
    await new Shop(cluster).millrace('cluster', 'status', '--wait', '60s')
  },
}

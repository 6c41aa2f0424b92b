/** Events that change the topics and groups of the programs. */

import { setTimeout as sleep } from 'node:timers/promises'
import { json, nullable, type TopicDescription } from '@millrace/client'
import type { Span } from '../base/findings.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { readNames } from '../base/records.ts'
import { type Stage, until } from '../base/stage.ts'

const RETENTION_MS = 3_000
const POLL_MS = 1_000
/** After so many rounds, the programs `kafka` and `results` have written a key twice. */
const ROUNDS_TO_REPEAT_A_KEY = 7

/** Every record that exists is trimmed away by hand, and then retention removes newer ones. */
export const recordsRemoved: ClusterEvent = async (stage, programs) => {
  const trim = async ({ name, partitions }: TopicDescription): Promise<void> => {
    for (const { partition, highWatermark } of partitions) {
      const path = `/v1/topics/${name}/records?partition=${partition}&before=${highWatermark}&force=true`
      await until(`the trim of ${name}`, () => stage.http(1, path, { method: 'DELETE' }))
    }
  }
  await Promise.all((await describeTopics(stage)).map(trim))
  await programs.progress()
  return await expireRecords(stage)
}

/**
 * Shortens the retention of all topics until each has lost records that did not exist before.
 *
 * @returns the time whose records were old enough
 */
export async function expireRecords(stage: Stage): Promise<Span> {
  const before = await describeTopics(stage)
  await setRetention(stage, RETENTION_MS)
  for (const { name, partitions } of before)
    await until(`retention in ${name}`, async () => {
      const now = (await stage.client.topics.describe(name)).partitions
      return partitions.some(({ partition, highWatermark }) => now[partition]!.logStartOffset > highWatermark)
    })
  await setRetention(stage, 0)
  return { fromMs: 0, toMs: Date.now() - RETENTION_MS }
}

/** Resolves when all running nodes go by it. */
async function setRetention(stage: Stage, retentionMs: number): Promise<void> {
  await Promise.all([...stage.topics.keys()].map(name => stage.client.topics.alter(name, { retentionMs })))
  for (const { node } of stage.cluster.nodes.filter(({ running }) => running))
    await until(`node ${node} to know the retention`, async () => {
      const [answer] = await stage.http<{ topics: TopicDescription[] }>(node, '/v1/topics')
      return answer!.topics.every(topic => !stage.topics.has(topic.name) || topic.config.retentionMs === retentionMs)
    })
}

/** Each topic gets one more, unless it has `keys`. */
export const morePartitions: ClusterEvent = async stage => {
  const growing = (await describeTopics(stage)).filter(({ config }) => config.keys !== true)
  await Promise.all(
    growing.map(({ name, partitions }) => stage.client.topics.alter(name, { partitions: partitions.length + 1 })),
  )
}

/** All topics are deleted, with their groups and streams, and then created again. */
export const madeAgain: ClusterEvent = async (stage, programs) => {
  stage.deletedMs = Date.now()
  await Promise.all([...stage.topics.keys()].map(name => stage.client.topics.delete(name)))
  await Promise.all([...stage.topics].map(([name, config]) => stage.client.topics.create(name, config)))
  await programs.progress(1)
  return { fromMs: 0, toMs: Date.now() }
}

/** A stranger's key is erased in every partition, which moves all other records into kept files. Then their leaders change. */
export const keyErased: ClusterEvent = async (stage, programs) => {
  const eraseIn = async ({ name, partitions }: TopicDescription): Promise<void> => {
    const topic = stage.client.topic(name, { value: nullable(json()) })
    await stage.client.topics.alter(name, { keys: true })
    await topic.appendMany(partitions.map(({ partition }) => ({ partition, key: 'stranger', value: null })))
    await topic.erase('stranger', { now: true })
    await until(`the purge of ${name}`, async () => {
      await sleep(POLL_MS)
      const { pending } = await topic.erasure('stranger')
      if (pending.length > 0) throw new Error(JSON.stringify(pending))
      return true
    })
  }
  await Promise.all((await describeTopics(stage)).map(eraseIn))
  await stage.victim.crash()
  await programs.progress(1)
  await stage.victim.restart()
}

/** All topics are compacted for a while. The erasure ends their open segments, so that folds take all of their records. */
export const compacted: ClusterEvent = async (stage, programs) => {
  await programs.progress(ROUNDS_TO_REPEAT_A_KEY)
  const names = [...stage.topics.keys()]
  await Promise.all(names.map(name => stage.client.topics.alter(name, { keys: true, keep: 'latest' })))
  await keyErased(stage, programs)
  await until('a fold to remove an order', async () => !(await readNames(stage.client, 'orders')).includes('order-0'))
  await Promise.all(names.map(name => stage.client.topics.alter(name, { keep: 'all' })))
  return { fromMs: 0, toMs: Date.now() }
}

/** Every group is moved to the beginning of its topic while its members run. */
export const movedBack: ClusterEvent = async (stage, programs) => {
  await Promise.all(programs.groups.map(([topic, group]) => stage.client.groups.seek(topic, group, 'earliest')))
  return { fromMs: 0, toMs: Date.now() }
}

function describeTopics(stage: Stage): Promise<TopicDescription[]> {
  return Promise.all([...stage.topics.keys()].map(name => stage.client.topics.describe(name)))
}

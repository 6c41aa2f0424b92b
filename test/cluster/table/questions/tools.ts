/** What several questions need. */
import { setTimeout as sleep } from 'node:timers/promises'
import { MillraceError, type Topic, type TopicConfig } from '@millrace/client'
import { topicOf, type Value } from '../base/records.ts'
import { type Stage, until } from '../base/stage.ts'

/** How long a question waits for something that may rightly never happen. */
const PATIENCE_MS = 20_000

/** With one partition, unless `config` says otherwise. */
export async function newTopic(stage: Stage, name: string, config: TopicConfig = {}): Promise<Topic<Value>> {
  await stage.client.topics.create(name, { partitions: 1, ...config })
  return topicOf(stage.client, name)
}

/** A topic with single replicas, and a partition of it that stands still while the victim is down. */
export async function fragileTopic(stage: Stage, name: string): Promise<{ topic: Topic<Value>; partition: number }> {
  return await until(`a partition of ${name} on node ${stage.victim.node}`, async () => {
    const topic = await newTopic(stage, name, { partitions: 6, replication: 1 })
    const { partitions } = await stage.client.topics.describe(name)
    const fragile = partitions.find(({ nodes }) => nodes[0] === stage.victim.node)
    if (fragile !== undefined) return { topic, partition: fragile.partition }
    // New replicas avoid a node that seems to be down, as a busy one does.
    await stage.client.topics.delete(name)
    return undefined
  })
}

/** @returns `ok`, or the code of the error */
export async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call
    return 'ok'
  } catch (error) {
    if (error instanceof MillraceError) return error.code
    throw error
  }
}

export function happens(event: Promise<unknown>): Promise<boolean> {
  return Promise.race([event.then(() => true), sleep(PATIENCE_MS, false, { ref: false })])
}

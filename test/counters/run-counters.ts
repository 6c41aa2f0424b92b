/** Lets writers raise counters in a cluster of three real processes, while the leaders are killed and started again. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, json, type Topic } from '@millrace/client'
import { machineMs } from '../../packages/testkit/src/chaos/in-worker.ts'
import { type FaultsEnd, LeaderFaults } from '../../packages/testkit/src/chaos/index.ts'
import { startCluster, waitFor } from '../../packages/testkit/src/index.ts'
import { type CountersVerdict, checkCounters } from './check-counters.ts'
import { type Counter, counterKey, type Read, type StoredCounter, TOPIC } from './counters.ts'
import { type WriterCounts, Writers } from './writers.ts'

export interface CountersRun extends WriterCounts {
  /** The time begins when the writers are warm. */
  readonly until: FaultsEnd
  /** How long all nodes run at least before each kill. */
  readonly calmMs: number
}

const PARTITIONS = 3
const TIMEOUT_MS = 60_000
/** Before each kill. More than the index keeps in memory, so that the counters reach its tables on disk. */
const OTHER_RECORDS = 60_000
const OTHER_KEY = 'other-'

export async function runCounters(run: CountersRun): Promise<CountersVerdict> {
  await using cluster = await startCluster()
  await using client = cluster.connect({ appendTimeoutMs: TIMEOUT_MS, connectTimeoutMs: TIMEOUT_MS })
  await client.topics.create(TOPIC, { partitions: PARTITIONS, retentionMs: 0, keys: true })
  await cluster.leaders(TOPIC)
  await using writers = new Writers(run, cluster)
  await writers.warmUp()

  const faults = new LeaderFaults(cluster)
  await faults.repeat(run.until, async round => {
    const partition = round % PARTITIONS
    await Promise.all([sleep(run.calmMs), appendOthers(client, partition)])
    await faults.kill({ topic: TOPIC, partition }, async node => {
      // The node comes back only when the other two have continued without it.
      await writers.progress(PARTITIONS)
      await node.restart()
      await writers.progress(PARTITIONS)
    })
  })
  await writers.stop()
  await faults.assertNodesRun()

  const topic = client.topic(TOPIC, { value: json<Counter>() })
  const keys = Array.from({ length: run.counters }, (_, counter) => counterKey(counter))
  const lastReads: Read[] = []
  const byKey: StoredCounter[] = []
  for (const key of keys) {
    lastReads.push(await lastRead(topic, key))
    byKey.push(...(await storedCounters(topic.read({ key, from: 'earliest' }))))
  }
  const log = await storedCounters(topic.read({ from: 'earliest' }))
  return checkCounters({ calls: writers.calls, lastReads, log, byKey, kills: faults.kills })
}

async function appendOthers(client: Client, partition: number): Promise<void> {
  const records = Array.from({ length: OTHER_RECORDS }, (_, at) => ({ key: OTHER_KEY + at, value: 0 }))
  await client.topic(TOPIC, { value: json<number>() }).appendMany(records, { partition })
}

function lastRead(topic: Topic<Counter>, key: string): Promise<Read> {
  const read = async (): Promise<Read> => {
    const calledAt = machineMs()
    const found = (await topic.latest(key))?.value ?? null
    return { type: 'read', key, writer: 'checker', calledAt, returnedAt: machineMs(), found }
  }
  return waitFor(read, { what: `the newest record of ${key}`, timeoutMs: TIMEOUT_MS })
}

async function storedCounters(read: ReturnType<Topic<Counter>['read']>): Promise<StoredCounter[]> {
  const stored: StoredCounter[] = []
  for await (const { partition, records } of read) {
    for (const record of records) {
      const key = record.key ?? ''
      if (!key.startsWith(OTHER_KEY)) stored.push({ ...record.value, key, partition, offset: record.offset })
    }
  }
  return stored
}

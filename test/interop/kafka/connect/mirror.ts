/**
 * MirrorMaker 2 copies topics and a group's position from Kafka to Millrace, with the settings that from-kafka.md shows.
 * Some of the topics have settings that Millrace refuses.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { text } from '@millrace/client'
import { type Admin, Kafka, logLevel } from 'kafkajs'
import { ServerProcess } from '../../../../bench/src/peers/server-process.ts'
import { type TestCluster, temporaryFolder, waitFor } from '../../../../packages/testkit/src/index.ts'
import { JVM } from './connect-worker.ts'

const MANUAL = join(import.meta.dirname, '../../../../docs/concepts/from-kafka.md')
const MAIN = 'org.apache.kafka.connect.mirror.MirrorMaker'
const WAIT_MS = 240_000
const GROUP = 'billing'
const PARTITIONS = [0, 1]
const RECORDS = 500
const RETENTION_MS = 86_400_000
const TOPICS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  orders: { 'retention.ms': String(RETENTION_MS) },
  packed: { 'compression.type': 'lz4' },
  large: { 'max.message.bytes': '10000000' },
  prices: { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '3600000' },
  stamped: { 'message.timestamp.type': 'LogAppendTime', 'min.insync.replicas': '1' },
}
const VALUES = Array.from({ length: RECORDS }, (_, at) => String(at))

/** @returns what is wrong, a line each */
export async function mirrorFromKafka(source: string, cluster: TestCluster, jars: string): Promise<readonly string[]> {
  using folder = temporaryFolder('mirror')
  await fill(new Kafka({ brokers: [source], logLevel: logLevel.NOTHING, retry: { retries: 20 } }))
  const file = join(folder.path, 'mirror.properties')
  writeFileSync(file, settingsOfManual(source, cluster.kafka.join()))
  const command = ['java', ...JVM, '-cp', join(jars, '*'), MAIN, file, '--clusters', 'millrace']
  const mirror = await ServerProcess.start('MirrorMaker', command, join(folder.path, 'mirror.log'))
  try {
    return await compare(cluster)
  } catch (error) {
    return [`${String(error)}\n${mirror.lastLines}`]
  } finally {
    await mirror.stop()
  }
}

function settingsOfManual(source: string, target: string): string {
  const [, settings] = /^```properties\n(.*?)^```/ms.exec(readFileSync(MANUAL, 'utf8'))!
  return settings!
    .replace(/^(kafka\.bootstrap\.servers *=).*/m, `$1${source}`)
    .replace(/^(millrace\.bootstrap\.servers *=).*/m, `$1${target}`)
}

async function fill(kafka: Kafka): Promise<void> {
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  try {
    await Promise.all([admin.connect(), producer.connect()])
    for (const [topic, settings] of Object.entries(TOPICS)) {
      await createTopic(admin, topic, settings)
      // One partition at a time: if a new one is not ready, kafkajs would also send the records of the others again.
      for (const partition of PARTITIONS)
        await producer.send({ topic, messages: VALUES.map(value => ({ partition, key: value, value })) })
    }
    const partitions = PARTITIONS.map(partition => ({ partition, offset: String(RECORDS) }))
    await admin.setOffsets({ groupId: GROUP, topic: 'orders', partitions })
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()])
  }
}

async function createTopic(admin: Admin, topic: string, settings: Readonly<Record<string, string>>): Promise<void> {
  const configEntries = Object.entries(settings).map(([name, value]) => ({ name, value }))
  await admin.createTopics({
    topics: [{ topic, numPartitions: PARTITIONS.length, configEntries }],
    waitForLeaders: false,
  })
}

async function compare(cluster: TestCluster): Promise<readonly string[]> {
  await using client = cluster.connect()
  const until = <T>(what: string, ask: () => Promise<T | false>): Promise<T> =>
    waitFor(ask, { what, timeoutMs: WAIT_MS, everyMs: 500 })
  const problems: string[] = []
  for (const name of Object.keys(TOPICS)) {
    const values = await until(`the records of ${name}`, async () => {
      const copied = PARTITIONS.map((): string[] => [])
      for await (const { records } of client.topic(name, { value: text }).read({ from: 'earliest' }))
        for (const { partition, value } of records) copied[partition]!.push(value)
      return copied.every(some => some.includes(VALUES.at(-1)!)) && copied
    })
    process.stdout.write(`${name}: ${values.flat().length} copies of ${PARTITIONS.length * RECORDS} records\n`)
    // MirrorMaker may repeat records.
    if (!values.every(some => isDeepStrictEqual([...new Set(some)], VALUES))) problems.push(`${name} has other records`)
  }
  const [orders, prices] = [await client.topics.describe('orders'), await client.topics.describe('prices')]
  if (orders.config.retentionMs !== RETENTION_MS) problems.push('orders has lost its retention')
  if (prices.config.cleanupPolicy !== 'compact') problems.push('prices is not compacted')
  const cursors = await until(`the position of the group ${GROUP}`, async () => {
    const { partitions } = await client.groups.describe('orders', GROUP)
    return partitions.every(({ cursor }) => cursor > 0) && partitions.map(({ cursor }) => cursor)
  })
  process.stdout.write(`the group ${GROUP} was at ${RECORDS} in Kafka, and continues at ${cursors.join(' and ')}\n`)
  return problems
}

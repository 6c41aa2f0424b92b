/** Kafka clients of three languages with a cluster of three nodes, some of which are killed. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { json } from '@millrace/client'
import { Consumer, MessagesStreamModes, stringDeserializers } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, vi } from 'vitest'
import '../../runner/kafkajs-timer.ts'
import { appendLines, firstDifference, readLines } from '../../interop/kafka/kcat.ts'
import { hasProgram, startCluster, temporaryFolder } from '../base/testkit.ts'

const POLL = { timeout: 60_000, interval: 20 }

describe.runIf(hasProgram('kcat', '-V'))('kcat', () => {
  it.each(['none', 'zstd'])(
    'copies a file with codec %s while the leader is killed, and no line is missing, twice or in another place',
    async codec => {
      await using cluster = await startCluster({ kafka: true, secure: false })
      using folder = temporaryFolder('kcat')
      const [sent, received] = [join(folder.path, 'sent'), join(folder.path, 'received')]
      const lines = Array.from({ length: 20_000 }, (_, i) => `${i} ${'x'.repeat(i % 80)}`)
      writeFileSync(sent, `${lines.join('\n')}\n`)
      await using client = cluster.connect()
      await client.topics.create('lines', { partitions: 1 })
      const [leader] = await cluster.leaders('lines')
      const others = cluster.kafka.filter((_, at) => at !== leader! - 1)
      // Small batches: the leader is gone in the middle of them.
      const appended = appendLines(others, 'lines', sent, codec, ['batch.num.messages=50', 'linger.ms=1'])
      await vi.waitUntil(async () => (await client.topics.describe('lines')).partitions[0]!.highWatermark > 500, POLL)
      await cluster.nodes[leader! - 1]!.crash()
      await appended
      await readLines(others, 'lines', received)
      expect(await firstDifference(sent, received)).toBe(0)
    },
  )
})

it('a client with TLS and a token uses a secure cluster', async () => {
  await using cluster = await startCluster({ kafka: true, secure: true })
  const { token } = cluster.access
  await using client = cluster.connect()
  await client.topics.create('orders', { partitions: 3 })
  const kafka = new Kafka({
    brokers: [...cluster.kafka],
    ssl: { ca: [readFileSync(cluster.processes.layouts[0]!.tls.ca, 'utf8')] },
    sasl: { mechanism: 'plain', username: 'x', password: token! },
    logLevel: logLevel.NOTHING,
  })
  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  expect(await producer.send({ topic: 'orders', messages: [{ value: 'x' }] })).toMatchObject([{ errorCode: 0 }])
  await producer.disconnect()
})

it('services of kafkajs, @platformatic/kafka and the SDK share a topic, and a group moves from one to the other', async () => {
  await using cluster = await startCluster({ kafka: true, secure: false })
  await using client = cluster.connect()
  await client.topics.create('orders', { partitions: 3 })
  const orders = client.topic('orders', { value: json<number>() })
  const kafka = new Kafka({ brokers: [...cluster.kafka], logLevel: logLevel.NOTHING })
  const seen: number[] = []
  const append = async (from: number): Promise<void> => {
    const records = Array.from({ length: 30 }, (_, i) => ({ value: from + i, partition: i % 3 }))
    await orders.appendMany(records)
    await vi.waitUntil(() => new Set(seen).size === from + 30, POLL)
  }
  const consumer = kafka.consumer({ groupId: 'billing' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(Number(message.value)) })
  await append(0)
  // What it has handled is committed when it stops.
  await consumer.disconnect()
  const worker = orders.consume({ group: 'billing' }).run(({ value }) => void seen.push(value))
  await append(30)
  await worker.stop()
  const reader = new Consumer({
    groupId: 'billing',
    clientId: 'reader',
    bootstrapBrokers: [...cluster.kafka],
    deserializers: stringDeserializers,
  })
  const stream = await reader.consume({ topics: ['orders'], mode: MessagesStreamModes.COMMITTED, autocommit: true })
  stream.on('data', ({ value }) => void seen.push(Number(value)))
  await append(60)
  await stream.close()
  await reader.close()
  expect(seen.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 90 }, (_, i) => i))
})

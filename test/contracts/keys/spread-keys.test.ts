// @module-tag slow
/** Compaction of keys that producers have put into several partitions, as Kafka's and the SDK's partitioners do. */
import { randomBytes } from 'node:crypto'
import { type Broker, startBroker } from '@millrace/broker'
import { bytes, connect, nullable } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'

const SOON = { timeout: 30_000 }
const STATE = { partitions: 3, keys: true, keep: 'latest', tombstoneRetentionMs: 1 } as const
const VALUE = Uint8Array.of(1)

/** A Kafka client's topic has no `keys`. */
async function createWithKafka({ kafka }: Broker): Promise<void> {
  const admin = new Kafka({ brokers: [kafka], logLevel: logLevel.NOTHING }).admin()
  await using _ = { [Symbol.asyncDispose]: () => admin.disconnect() }
  const configEntries = [
    { name: 'cleanup.policy', value: 'compact' },
    { name: 'delete.retention.ms', value: '1' },
  ]
  await admin.createTopics({ topics: [{ topic: 'state', numPartitions: STATE.partitions, configEntries }] })
}

test.for(['the SDK', 'Kafka'])(
  'a tombstone stays while it hides a value in another partition, in a topic of %s',
  async maker => {
    await using broker = await startBroker({ kafka: true, settings: { 'storage.segmentBytesMax': '1MiB' } })
    await using client = connect(broker)
    await (maker === 'Kafka' ? createWithKafka(broker) : client.topics.create('state', STATE))
    const state = client.topic('state', { value: nullable(bytes) })
    const set = (key: string, partition: number) => state.append({ key, partition, value: VALUE })
    const unset = (key: string, partition: number) => state.append({ key, partition, value: null })
    const keysIn = async (partition: number) =>
      (await Array.fromAsync(state.read({ from: 'earliest', partitions: [partition] })))
        .flatMap(({ records }) => records.map(({ key }) => key))
        .filter(key => key !== 'filler')

    await set('ann', 2)
    for (const partition of [0, 1]) await unset('deleted in both', partition)
    await unset('set again', 0)
    for (const key of ['ann', 'later']) for (const partition of [1, 0]) await unset(key, partition)
    const closeSegment = async (partition: number) => {
      for (let i = 0; i < 4; i++) await state.append({ key: 'filler', partition, value: randomBytes(500_000) })
    }
    await broker.advanceTime(1_000)
    await set('set again', 2)
    for (const partition of [0, 1]) await closeSegment(partition)

    for (const partition of [0, 1]) await expect.poll(() => keysIn(partition), SOON).toEqual(['ann', 'later'])
    expect(await state.latest('ann')).toMatchObject({ isTombstone: true })

    await unset('ann', 2)
    for (const partition of [0, 1]) await expect.poll(() => keysIn(partition), SOON).toEqual([])
    expect(await state.latest('ann')).toMatchObject({ isTombstone: true, partition: 2 })
  },
)

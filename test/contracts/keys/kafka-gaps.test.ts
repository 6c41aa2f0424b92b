// @module-tag slow
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'

const SOON = { timeout: 40_000 }

test('kafkajs commits a gap at the end only with a threshold, and Millrace shows no lag for it', {
  timeout: 90_000,
}, async () => {
  await using broker = await startBroker({ kafka: true })
  await using client = connect(broker)
  await client.topics.create('state', { partitions: 1, keys: true, keep: 'latest', tombstoneRetentionMs: 1 })
  const state = client.topic('state', { value: text })
  await state.appendMany(['ann', 'bob'].map(key => ({ key, value: '' })))
  await state.erase('bob', { now: true })
  await expect.poll(() => state.latest('bob'), SOON).toBeUndefined()

  const kafka = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING })
  const admin = kafka.admin()
  onTestFinished(() => admin.disconnect())
  /** Runs a consumer until it has fetched the marker of the gap. @returns the committed offset */
  const consume = async (groupId: string, options: { autoCommitThreshold?: number } = {}) => {
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 })
    let hasReachedMarker = false
    consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload }) => {
      hasReachedMarker ||= payload.batchSize === 0 && payload.lastOffset === '2'
    })
    try {
      await consumer.subscribe({ topic: 'state', fromBeginning: true })
      await consumer.run({ ...options, eachMessage: async () => undefined })
      await expect.poll(() => hasReachedMarker, SOON).toBe(true)
    } finally {
      await consumer.disconnect()
    }
    return (await admin.fetchOffsets({ groupId, topics: ['state'] }))[0]!.partitions[0]!.offset
  }
  expect(await consume('plain')).toBe('1')
  expect((await client.groups.describe('state', 'plain')).partitions).toMatchObject([{ cursor: 1, unsettled: 0 }])
  expect(await consume('eager', { autoCommitThreshold: 1 })).toBe('3')
})

// @module-tag slow
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'

test('a seek moves a group of Kafka consumers forward, also after a seek back', async () => {
  await using broker = await startBroker({ kafka: true, topics: { jobs: { partitions: 1 } } })
  await using client = connect(broker)
  await client.topic('jobs', { value: text }).appendMany(Array.from({ length: 10 }, () => ({ value: '' })))
  const admin = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING }).admin()
  await using _ = { [Symbol.asyncDispose]: () => admin.disconnect() }
  await admin.setOffsets({ groupId: 'g', topic: 'jobs', partitions: [{ partition: 0, offset: '2' }] })
  await client.groups.seek('jobs', 'g', 'earliest')
  await client.groups.seek('jobs', 'g', { offset: 8 })
  expect(await admin.fetchOffsets({ groupId: 'g', topics: ['jobs'] })).toMatchObject([
    { partitions: [{ offset: '8' }] },
  ])
})

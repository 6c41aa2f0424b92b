/** How the commits of Kafka clients count in flows. */
// @module-tag slow
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'

test('a commit counts the jobs that were fetched as done, and those that it skips as cancelled', async () => {
  await using broker = await startBroker({
    kafka: true,
    topics: { rows: { partitions: 1 }, reports: { partitions: 1 } },
  })
  await using client = connect(broker)
  const after = { group: 'import', jobs: 6 }
  const partOf = await client.topic('reports', { value: text }).schedule({ id: 'a', value: 'last', after })
  const append = (count: number) =>
    client.topic('rows', { value: text }).appendMany(Array(count).fill({ value: 'row', partOf }))
  const kafka = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'import', maxWaitTimeInMs: 50 })
  await using _ = { [Symbol.asyncDispose]: () => consumer.disconnect() }
  await append(2)
  await consumer.subscribe({ topic: 'rows', fromBeginning: true })
  const fetched = Promise.withResolvers<void>()
  const eachBatch = async (): Promise<void> => fetched.resolve(consumer.pause([{ topic: 'rows' }]))
  await consumer.run({ autoCommit: false, eachBatch })
  await fetched.promise
  await append(4)
  // The admin's setOffsets also commits as a paused member, and then waits for five seconds.
  await consumer.commitOffsets([{ topic: 'rows', partition: 0, offset: '5' }])
  await expect
    .poll(() => client.flows.get(partOf), { timeout: 20_000 })
    .toMatchObject({ state: 'waiting', after: [{ done: 2, cancelled: 3 }] })
})

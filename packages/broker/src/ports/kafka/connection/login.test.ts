/** Kafka clients log in with the tokens of Millrace, and may do what these allow. */
import { hashToken, newToken } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import { Kafka, logLevel, type SASLOptions } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Broker } from '../../../node/start-broker.ts'
import { KafkaTeams } from '../../../testing/kafka-teams.ts'

let broker: Broker
let reader = ''
beforeAll(async () => {
  const settings = { 'kafka.autoCreateTopics': true }
  const teams = await KafkaTeams.start({ settings, topics: { orders: { partitions: 1 }, other: { partitions: 1 } } })
  broker = teams.broker
  reader = newToken()
  const grants = [{ permission: Permission.CONSUME, topics: 'orders/billing' }]
  await teams.identities.createIdentity({
    identity: { name: 'reader', grants },
    tokenHash: hashToken(reader),
  })
})
afterAll(() => broker.close())

function kafkaAs(sasl?: SASLOptions): Kafka {
  const options = { brokers: [broker.kafka], logLevel: logLevel.NOTHING, retry: { retries: 1 } }
  return new Kafka(sasl === undefined ? options : { ...options, sasl })
}

const plain = (password: string): SASLOptions => ({ mechanism: 'plain', username: 'x', password })

async function append(kafka: Kafka, topic: string): Promise<unknown> {
  const producer = kafka.producer()
  try {
    await producer.connect()
    return await producer.send({ topic, messages: [{ value: 'x' }] })
  } finally {
    await producer.disconnect()
  }
}

test('a token is the password, or a bearer token', async () => {
  const bearer: SASLOptions = {
    mechanism: 'oauthbearer',
    oauthBearerProvider: async () => ({ value: broker.adminToken! }),
  }
  for (const sasl of [plain(broker.adminToken!), bearer])
    expect(await append(kafkaAs(sasl), 'orders')).toMatchObject([{ errorCode: 0 }])
})

test('a wrong token is refused with the words of Millrace, and nobody gets in without one', async () => {
  await expect(append(kafkaAs(plain('millrace_wrong')), 'orders')).rejects.toThrow(/the token is not valid/)
  await expect(append(kafkaAs(plain('Bearer millrace_wrong')), 'orders')).rejects.toThrow(/not valid: it is mistyped/)
  await expect(append(kafkaAs(plain('@shop.token')), 'orders')).rejects.toThrow(/not valid: .* the name of a file/)
  await expect(append(kafkaAs(), 'orders')).rejects.toThrow()
  await expect(
    append(kafkaAs({ mechanism: 'scram-sha-256', username: 'x', password: 'x' }), 'orders'),
  ).rejects.toThrow()
})

test('an identity does what its permissions say: one group of one topic', async () => {
  const kafka = kafkaAs(plain(reader))
  await expect(append(kafka, 'orders')).rejects.toMatchObject({ type: 'TOPIC_AUTHORIZATION_FAILED' })
  const first = async (groupId: string, topic: string): Promise<string> => {
    const consumer = kafka.consumer({ groupId, retry: { retries: 0 } })
    const found = Promise.withResolvers<string>()
    consumer.on(consumer.events.CRASH, ({ payload }) => found.reject(payload.error))
    try {
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => found.resolve(message.value!.toString()) })
      return await found.promise
    } finally {
      await consumer.disconnect()
    }
  }
  expect(await first('billing', 'orders')).toBe('x')
  await expect(first('mailing', 'orders')).rejects.toMatchObject({ type: 'GROUP_AUTHORIZATION_FAILED' })
  await expect(first('billing', 'other')).rejects.toThrow()
})

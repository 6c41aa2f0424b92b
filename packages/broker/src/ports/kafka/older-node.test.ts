import { connect } from 'node:net'
import { APIS, KafkaError } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { FEATURE_LEVEL } from '@millrace/record'
import { FeatureLevels } from '@millrace/topics/changes'
import { Kafka, logLevel } from 'kafkajs'
import { pino } from 'pino'
import { expect, test, vi } from 'vitest'
import { startBroker } from '../../node/start-broker.ts'

test('while another node could not read what they store, Kafka clients wait, and the log says why', async () => {
  let known = 6
  using _heard = vi.spyOn(FeatureLevels.prototype, 'nodes').mockImplementation(() => [
    { node: 1, known: FEATURE_LEVEL, holds: false },
    { node: 3, known, holds: false },
  ])
  const lines: string[] = []
  const log = pino({ level: 'warn' }, { write: line => lines.push(line) })
  await using broker = await startBroker({ kafka: true, topics: { orders: { partitions: 1 } }, log })
  const retry = { retries: 100, initialRetryTime: 20, maxRetryTime: 20 }
  const producer = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING, retry }).producer()
  await producer.connect()
  let isSent = false
  const sent = producer.send({ topic: 'orders', messages: [{ value: 'one' }] }).finally(() => {
    isSent = true
  })
  await vi.waitUntil(() => lines.some(line => line.includes('Kafka clients have to wait')), { timeout: 10_000 })
  // A client that does not ask for metadata first gets the same answer, before its records are looked at.
  const [host, port] = broker.kafka.split(':')
  const socket = connect(Number(port), host)
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: new Uint8Array(70) }] }]
  const { responses } = await new ProtocolClient(socket).ask(APIS.produce, { acks: -1, timeoutMs: 1_000, topicData })
  socket.destroy()
  expect(responses[0]!.partitionResponses).toMatchObject([{ errorCode: KafkaError.LEADER_NOT_AVAILABLE }])
  expect(isSent).toBe(false)
  expect(lines.filter(line => line.includes('Kafka clients have to wait'))).toEqual([
    expect.stringContaining('upgrade node 3'),
  ])
  known = FEATURE_LEVEL
  expect(await sent).toMatchObject([{ topicName: 'orders', errorCode: 0, baseOffset: '0' }])
  await producer.disconnect()
})

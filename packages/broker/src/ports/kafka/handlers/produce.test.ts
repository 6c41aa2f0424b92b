/** Appends whose sender waits for no answer (acks=0), between those that have one. */
import { connect, type Socket } from 'node:net'
import { APIS, type DraftOf, encodeBatch, KafkaError } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { type Broker, startBroker } from '../../../node/start-broker.ts'

let broker: Broker
let socket: Socket
let client: ProtocolClient
let ended: Promise<void>
beforeAll(async () => {
  broker = await startBroker({ kafka: true, topics: { quiet: { partitions: 1 }, partly: { partitions: 1 } } })
})
afterAll(() => broker.close())
beforeEach(() => {
  const [host, port] = broker.kafka.split(':')
  socket = connect(Number(port), host)
  ended = new Promise(resolve => socket.once('close', () => resolve()))
  client = new ProtocolClient(socket)
})
afterEach(() => void socket.destroy())

type Request = DraftOf<typeof APIS.produce.request>

function request(acks: number, name: string, partitions: readonly number[] = [0]): Request {
  const records = encodeBatch(0, [{ timestamp: 5, key: null, value: Buffer.from('x'), headers: [] }])
  return {
    acks,
    timeoutMs: 10_000,
    topicData: [{ name, partitionData: partitions.map(index => ({ index, records })) }],
  }
}

async function produce(name: string): Promise<{ readonly errorCode: number; readonly baseOffset: number }> {
  const { responses } = await client.ask(APIS.produce, request(-1, name))
  return responses[0]!.partitionResponses[0]!
}

test('all of them are stored, in their order, and the connection stays', async () => {
  for (let i = 0; i < 50; i++) client.tell(APIS.produce, request(0, 'quiet'))
  expect(await produce('quiet')).toMatchObject({ errorCode: KafkaError.NONE, baseOffset: 50 })
})

test('one that fails ends the connection, so that its sender looks for the leader again', async () => {
  const before = produce('partly')
  client.tell(APIS.produce, request(0, 'partly', [0, 7]))
  // What was asked before has its answer: it would be stored again otherwise.
  expect(await before).toMatchObject({ errorCode: KafkaError.NONE, baseOffset: 0 })
  await ended
})

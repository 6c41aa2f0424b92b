// @module-tag turbofan
/** Large Kafka requests get an answer or an orderly end from a node with little memory, which serves others meanwhile. */
import { connect } from 'node:net'
import { gzipSync } from 'node:zlib'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { APIS, encodeBatch, KafkaError, type KafkaRecord } from '../../../packages/kafka/src/index.ts'
import { ProtocolClient, packedBatch } from '../../../packages/kafka/src/testing/index.ts'
import { samplePositions } from '../../../packages/log-store/src/testing/sample.ts'
import { createTopic } from '../base/testkit.ts'
import { largeRequests, TOPIC } from './large-kafka-requests.ts'
import { startWatchedNode, type WatchedNode } from './watched-node.ts'

/** A normal run sends one in so many of the large requests. */
const STEP = 7

let node: WatchedNode
beforeAll(async () => {
  node = await startWatchedNode()
  await createTopic(node.cluster, TOPIC, 1)
})
afterEach(() => expect(node.faults).toEqual([]))
afterAll(async () => {
  process.stdout.write(node.report())
  await node[Symbol.asyncDispose]()
})

/** @returns undefined if the node has ended the connection */
async function onNewConnection<T>(ask: (client: ProtocolClient) => Promise<T>): Promise<T | undefined> {
  const [host, port] = node.cluster.kafka[0]!.split(':')
  const socket = connect(Number(port), host)
  try {
    return await ask(new ProtocolClient(socket))
  } catch (error) {
    if (socket.destroyed) return undefined
    throw error
  } finally {
    socket.destroy()
  }
}

it('every list and text is answered at its limit, and refused above it', { timeout: 600_000 }, async () => {
  const wrong: string[] = []
  const requests = [...largeRequests()]
  for (const at of samplePositions(requests.length, STEP)) {
    const { name, api, version, isAboveLimit, make } = requests[at]!
    const answer = await node.watch(name, () => onNewConnection(client => client.ask(api, make(), version)))
    const isRefused = answer === undefined || answer.errorCode === KafkaError.INVALID_REQUEST
    if (isAboveLimit ? !isRefused : answer === undefined) wrong.push(name)
  }
  expect(wrong).toEqual([])
})

const EMPTY: KafkaRecord = { timestamp: 5, key: null, value: null, headers: [] }
const HEADERS = new Array(64).fill({ name: 'a', value: null })

it.each<[name: string, connections: number, batches: number, records: () => KafkaRecord[]]>([
  ['batches of 1 MB of zeros', 30, 10, () => [{ ...EMPTY, value: new Uint8Array(1_000_000) }]],
  ['batches of empty records', 1, 5, () => new Array(65_536).fill(EMPTY)],
  ['batches of headers', 1, 1, () => new Array(3_000).fill({ ...EMPTY, headers: HEADERS })],
  ['batches of one record', 1, 3_000, () => [EMPTY]],
])('%s are stored and read', { timeout: 120_000 }, async (name, connections, batches, records) => {
  const topic = name.replaceAll(' ', '-')
  await createTopic(node.cluster, topic, 1)
  const batch = batches > 10 ? encodeBatch(0, records()) : packedBatch(records(), 'gzip', gzipSync)
  const topicData = [{ name: topic, partitionData: new Array(batches).fill({ index: 0, records: batch }) }]
  const onEach = <T>(ask: (client: ProtocolClient) => Promise<T>) =>
    Promise.all(Array.from({ length: connections }, () => onNewConnection(ask)))
  const produce = () => onEach(client => client.ask(APIS.produce, { acks: -1, timeoutMs: 200_000, topicData }))
  const stored = await node.watch(`Produce, ${name}`, produce, true)
  const codes = stored.flatMap(answer => answer?.responses[0]?.partitionResponses.map(({ errorCode }) => errorCode))
  expect(new Set(codes)).toEqual(new Set([KafkaError.NONE]))
  const topics = [{ topic, partitions: [{ partition: 0, partitionMaxBytes: 2 ** 30 }] }]
  const read = await node.watch(`Fetch, ${name}`, () => onEach(client => client.ask(APIS.fetch, { topics }, 12)))
  expect(read).not.toContain(undefined)
  expect(read[0]!.responses[0]!.partitions[0]!.records!.length).toBeGreaterThan(0)
})

/** How gaps and the control records of streams show in the answer to a Fetch. */
import { connect, type Socket } from 'node:net'
import { APIS } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Broker, startBroker } from '../../../node/start-broker.ts'

let broker: Broker
let socket: Socket
let client: ProtocolClient
beforeEach(async () => {
  broker = await startBroker({ kafka: true, topics: { chats: { partitions: 1, keys: true } } })
  const [host, port] = broker.kafka.split(':')
  socket = connect(Number(port), host)
  client = new ProtocolClient(socket)
})
afterEach(async () => {
  socket.destroy()
  await broker.close()
})

let streams = 0

/** Appends one record for each letter: `r` a plain one, `c` a control record. */
async function append(letters: string): Promise<void> {
  for (const letter of letters) {
    const answer = await (letter === 'r'
      ? fetch(`${broker.url}/v1/topics/chats/records`, { method: 'POST', body: 'x' })
      : fetch(`${broker.url}/v1/streams/chats/${streams++}`, { method: 'PUT' }))
    expect(answer.ok).toBe(true)
  }
}

/** @returns kind, first and last offset of each batch */
async function batchesFrom(
  fetchOffset: number,
  version: number,
  { maxWaitMs = 0, partitionMaxBytes = 1_048_576 } = {},
): Promise<string[]> {
  const topics = [{ topic: 'chats', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes }] }]
  const { responses } = await client.ask(APIS.fetch, { maxWaitMs, minBytes: 1, topics }, version)
  const batches: string[] = []
  let bytes = Buffer.from(responses[0]!.partitions[0]!.records!)
  for (; bytes.length > 0; bytes = bytes.subarray(12 + bytes.readInt32BE(8))) {
    const first = Number(bytes.readBigInt64BE(0))
    const kind = bytes.readInt16BE(21) !== 0 ? 'marker' : bytes.readInt32BE(57) === 0 ? 'empty' : 'records'
    batches.push(`${kind} ${first}-${first + bytes.readInt32BE(23)}`)
  }
  return batches
}

test.each([4, 10, 11])('version %i shows gaps by offsets, and the last one by an empty batch', async version => {
  await append('crccrcc')
  expect(await batchesFrom(0, version)).toEqual(['records 1-1', 'records 4-4', 'empty 5-6'])
})

test('a gap without a record after it is a marker, but only for clients that know markers', async () => {
  await append('rcc')
  expect(await batchesFrom(1, 11)).toEqual(['marker 2-2'])
  expect(await batchesFrom(1, 10)).toEqual([])
  expect(await batchesFrom(1, 4)).toEqual([])
  expect(await batchesFrom(0, 4)).toEqual(['records 0-0', 'empty 1-2'])
})

test.each([4, 11])('version %i waits in a gap at the end, and gets the next record', async version => {
  await append('c')
  const answer = batchesFrom(0, version, { maxWaitMs: 60_000 })
  await append('ccr')
  expect(await answer).toEqual(['records 3-3'])
})

test('a Fetch without time to wait gets past a gap that takes several reads', async () => {
  await append('rccccr')
  expect(await batchesFrom(1, 4, { partitionMaxBytes: 1 })).toEqual(['records 5-5'])
})

test('a gap that an earlier Fetch has skipped hides no record before or after it', async () => {
  await append('crcc')
  expect(await batchesFrom(2, 4)).toEqual([])
  await append('rc')
  expect(await batchesFrom(3, 4)).toEqual(['records 4-4', 'empty 5-5'])
  expect(await batchesFrom(5, 4)).toEqual([])
  expect(await batchesFrom(0, 4, { partitionMaxBytes: 1 })).toEqual(['records 1-1'])
  expect(await batchesFrom(0, 4)).toEqual(['records 1-1', 'records 4-4', 'empty 5-5'])
})

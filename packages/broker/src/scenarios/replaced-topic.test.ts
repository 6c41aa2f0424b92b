/** Calls with the id of a topic that was deleted and created again. */
import { create } from '@bufbuild/protobuf'
import { type Client, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { AppendStreamRequestSchema, LogService, TopicService } from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { toMillraceError } from '../base/support/connect-error.ts'
import { type MemoryNode, startMemoryNodes } from '../testing/memory-nodes.ts'

let node: MemoryNode
let log: Client<typeof LogService>
let oldId: bigint
let newId: bigint

beforeEach(async () => {
  node = (await startMemoryNodes(1))[0]!
  log = createClient(LogService, createConnectTransport({ baseUrl: node.url, httpVersion: '2', acceptCompression: [] }))
  const topics = node.topics
  await topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
  oldId = BigInt(topics.describe('demo').id)
  await topics.delete('demo')
  await topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
  newId = BigInt(topics.describe('demo').id)
  await fetch(`${node.url}/v1/topics/demo/records?partition=0`, { method: 'POST', body: 'of the new topic' })
})
afterEach(() => node.close())

const { bytes, count, codec } = encodeRecordSet([{ value: 'x', key: null, createTime: 1 }], { codec: 'none' })

async function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'done',
    (error: unknown) => toMillraceError(error).code,
  )
}

async function startOf(topicId: bigint): Promise<bigint | undefined> {
  for await (const { event } of log.read({ topic: 'demo', topicId })) {
    if (event.case === 'subscribed') return event.value.topicId
  }
  return undefined
}

async function streamed(topicId: bigint): Promise<string | undefined> {
  const batch = { topic: 'demo', recordSet: bytes, payloadCrc: crc32(bytes), count, codec, topicId }
  async function* requests() {
    yield create(AppendStreamRequestSchema, batch)
  }
  for await (const { results } of log.appendStream(requests())) {
    const result = results[0]?.result
    if (result !== undefined) return result.case === 'error' ? result.value.code : result.case
  }
  return undefined
}

test('reads, appends, offsets and trims with the old id are refused', async () => {
  const topics = createClient(TopicService, createConnectTransport({ baseUrl: node.url, httpVersion: '2' }))
  const body = { case: 'recordSet', value: bytes } as const
  expect(await codeOf(startOf(oldId))).toBe('TOPIC_REPLACED')
  expect(await codeOf(log.append({ topic: 'demo', partition: 0, body, topicId: oldId }))).toBe('TOPIC_REPLACED')
  expect(await streamed(oldId)).toBe('TOPIC_REPLACED')
  expect(await codeOf(log.listOffsets({ topic: 'demo', topicId: oldId }))).toBe('TOPIC_REPLACED')
  expect(await codeOf(topics.trimPartition({ topic: 'demo', beforeOffset: 1n, topicId: oldId }))).toBe('TOPIC_REPLACED')
  expect(node.topics.partition('demo', 0)?.core).toMatchObject({ highWatermark: 1, logStartOffset: 0 })
})

test.each([0n, 1n])('calls with the new id or without one work', async named => {
  const topicId = named * newId
  expect(await startOf(topicId)).toBe(newId)
  expect(await streamed(topicId)).toBe('appended')
  expect((await log.listOffsets({ topic: 'demo', topicId, partitions: [0] })).partitions[0]?.highWatermark).toBe(2n)
})

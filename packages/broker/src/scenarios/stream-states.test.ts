/** Only the leader of a partition writes the states of streams. A client's record set with one is refused on every route. */
import { create, toBinary } from '@bufbuild/protobuf'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { LogService, PartitionCommandSchema } from '@millrace/proto'
import { crc32, RecordSetBuilder } from '@millrace/record'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../testing/memory-nodes.ts'

const builder = new RecordSetBuilder()
builder.addToStream({ key: Buffer.from('a'), value: null, createTime: 1 }, Uint8Array.of(8, 1))
const { bytes: set } = builder.build()
const scheduled = toBinary(
  PartitionCommandSchema,
  create(PartitionCommandSchema, {
    command: { case: 'schedule', value: { recordSet: set, schedules: [{ id: 'a', delayMs: 1n }] } },
  }),
)
const SETS = [
  ['a set', set, 1],
  ['a scheduled set', scheduled, 0],
] as const

let nodes: readonly MemoryNode[]
beforeAll(async () => {
  nodes = await startMemoryNodes(2)
  await nodes[0]!.topics.create({ name: 'chats', ifNotExists: false })
})
afterAll(() => Promise.all(nodes.map(node => node.close())))

function logAt({ url }: MemoryNode) {
  return createClient(LogService, createConnectTransport({ baseUrl: url, httpVersion: '2' }))
}

test.for(SETS)('Append refuses %s, at the leader and at another node', async ([, value]) => {
  for (const node of nodes) {
    const appended = logAt(node).append({ topic: 'chats', partition: 0, body: { case: 'recordSet', value } })
    await expect(appended).rejects.toThrow('stream_states')
  }
})

test.for(SETS)('AppendStream refuses %s', async ([, recordSet, count]) => {
  const answered = Promise.withResolvers<void>()
  async function* requests() {
    yield { id: 1n, topic: 'chats', partition: 0, recordSet, count, payloadCrc: crc32(recordSet) }
    await answered.promise
  }
  const results: unknown[] = []
  for await (const response of logAt(nodes[0]!).appendStream(requests())) {
    results.push(...response.results.map(({ result }) => result.value))
    if (results.length > 0) answered.resolve()
  }
  expect(results).toMatchObject([{ code: 'CORRUPT_BATCH', message: expect.stringContaining('stream_states') }])
})

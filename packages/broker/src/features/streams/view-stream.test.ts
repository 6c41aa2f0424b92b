import { ConsoleService } from '@millrace/proto'
import { FEATURE_LEVEL } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import type { StreamRef, Streams } from './streams.ts'

let node: MemoryNode
let streams: Streams
let chat: StreamRef

beforeEach(async () => {
  node = (await startMemoryNodes(1))[0]!
  await vi.waitUntil(() => node.topics.featureLevel === FEATURE_LEVEL, 10_000)
  await node.topics.create({ name: 'chats', config: { partitions: 1, keys: true }, ifNotExists: false })
  streams = node.context.features.streams
  chat = await streams.find('chats', 'chat')
  await streams.create(chat, { contentType: 'application/json', body: Buffer.from('[1,2,3]') })
})
afterEach(() => node.close())

async function view(request: { readonly from?: string; readonly id?: bigint } = {}) {
  const answer = await node.context.call(ConsoleService.method.viewStream, {
    topic: 'chats',
    stream: 'chat',
    ...request,
  })
  return { ...answer, texts: answer.chunks.map(({ chunk }) => Buffer.from(chunk!.data).toString()) }
}

test('does not read while there is nothing new, since that would keep the stream alive', async () => {
  const { texts, offset, id } = await view()
  expect(texts).toEqual(['1', '2', '3'])
  const read = vi.spyOn(streams, 'read')
  for (const from of [offset, 'now']) expect(await view({ from, id })).toMatchObject({ texts: [], offset })
  expect(read).not.toHaveBeenCalled()
})

test('begins again when another stream has the name, and cuts long chunks', async () => {
  const { offset, id } = await view()
  await streams.delete(chat)
  await streams.create(chat, { body: Buffer.alloc(20_000, 'x') })
  expect(await view({ from: offset, id })).toMatchObject({
    texts: ['x'.repeat(16_384)],
    chunks: [{ dataBytes: 20_000 }],
  })
})

test('shows what retention has left', async () => {
  expect(await view()).toMatchObject({ hasGap: false })
  await node.topics.partition('chats', 0)!.core.startLogAt(2)
  expect(await view()).toMatchObject({ texts: ['2', '3'], hasGap: true })
})

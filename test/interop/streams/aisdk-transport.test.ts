/** The protocol's adapter for the AI SDK, unchanged, against a broker. */
import { createDurableChatTransport, toDurableStreamResponse } from '@durable-streams/aisdk-transport'
import { startBroker } from '@millrace/broker'
import type { UIMessageChunk } from 'ai'
import { expect, it } from 'vitest'

const BEGINNING: readonly UIMessageChunk[] = [
  { type: 'start' },
  { type: 'text-start', id: 't' },
  { type: 'text-delta', id: 't', delta: 'Grüße,\n\ndata: ' },
]
const REST: readonly UIMessageChunk[] = [
  { type: 'text-delta', id: 't', delta: ' 🙂\r\n' },
  { type: 'text-end', id: 't' },
  { type: 'finish' },
]

async function all<T>(chunks: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = []
  for await (const chunk of chunks) list.push(chunk)
  return list
}

/** An application whose model is driven by the test. The page's calls go straight to its handler. */
function chatAt(streamUrl: string) {
  const { readable: source, writable } = new TransformStream<UIMessageChunk, UIMessageChunk>()
  const writing: Promise<unknown>[] = []
  const transport = createDurableChatTransport({
    api: '/api/chat',
    fetchClient: async (_url, init) =>
      init?.method === 'POST'
        ? toDurableStreamResponse({ source, stream: { writeUrl: streamUrl }, waitUntil: task => writing.push(task) })
        : Response.json({ streamUrl }),
  })
  const request = { chatId: '42', trigger: 'submit-message', messageId: undefined, abortSignal: undefined } as const
  return {
    transport,
    model: writable.getWriter(),
    writing,
    send: () => transport.sendMessages({ ...request, messages: [] }),
  }
}

it('gives the chunks to the page that asked, and to one that reconnects in the middle or after the end', async () => {
  await using broker = await startBroker({ topics: { chats: { keys: true } } })
  const { transport, model, writing, send } = chatAt(`${broker.url}/v1/streams/chats/chat/42`)
  const reconnect = async () => (await transport.reconnectToStream({ chatId: '42' }))!

  const asked = (await send()).values()
  for (const chunk of BEGINNING) {
    await model.write(chunk)
    expect((await asked.next()).value).toEqual(chunk)
  }
  const reloaded = await reconnect()
  for (const chunk of REST) await model.write(chunk)
  await model.close()

  expect(await all(asked)).toEqual(REST)
  expect(await all(reloaded)).toEqual([...BEGINNING, ...REST])
  expect(await all(await reconnect())).toEqual([...BEGINNING, ...REST])
  await Promise.all(writing)
})

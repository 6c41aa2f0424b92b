// @module-tag slow
/** Runs the Worker of docs/concepts/chat.md in Node, and checks the page's advice. `pnpm test next` runs its other files. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startBroker } from '@millrace/broker'
import { connect, json } from '@millrace/client'
import { type Answer, createChats } from '@millrace/client/ai'
import { generateId, streamText, toUIMessageStream, type UIMessage } from 'ai'
import { expect, it, onTestFinished, vi } from 'vitest'
import { model, scriptedAnswer } from '../../examples/chat/src/model.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/concepts/chat.md'), 'utf8')
const QUESTION = { id: 'q', role: 'user', parts: [{ type: 'text', text: 'Why?' }] }
const TOPICS = { chats: { keys: true, partitions: 1 } }

function question(id: string): Request {
  const body = JSON.stringify({ id, trigger: 'submit-message', message: QUESTION })
  return new Request('http://localhost/api/chat', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  })
}

it('the Worker stores its answer after the page has left, before `waitUntil` ends', async () => {
  await using broker = await startBroker({ topics: TOPICS })
  const folder = mkdtempSync(join(import.meta.dirname, '.snippet-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const scope = `
    import { streamText, toUIMessageStream } from 'ai'
    import { model } from '../../../examples/chat/src/model.ts'
    const currentUser = () => 'ann'
    const answer = async ({ prompt }) => toUIMessageStream({ stream: streamText({ model, messages: await prompt() }).stream })\n`
  writeFileSync(join(folder, 'worker.js'), scope + /^```js title="worker.js"\n(.*?)^```$/ms.exec(PAGE)![1])
  const { default: worker } = await import(join(folder, 'worker.js'))
  const awaited: Promise<void>[] = []
  const context = { waitUntil: (work: Promise<void>) => awaited.push(work) }
  await (await worker.fetch(question('a'), { MILLRACE_URL: broker.url }, context)).body.cancel()
  await Promise.all(awaited)
  await using client = connect(broker)
  const [, answer] = await createChats(client).of('ann').messages('a')
  expect(answer?.parts.at(-1)).toMatchObject({ text: scriptedAnswer('Why?', []), state: 'done' })
})

it('`onEnd` gets the stored messages, and a prefix erases a chat or a user', async () => {
  await using broker = await startBroker({ topics: TOPICS })
  await using client = connect(broker)
  const chats = createChats(client).of('ann/b')
  const saved = new Map<string, UIMessage[]>()
  const answer: Answer = async ({ prompt, messages, chatId }) =>
    toUIMessageStream({
      stream: streamText({ model, messages: await prompt() }).stream,
      originalMessages: messages,
      generateMessageId: generateId,
      onEnd: end => void saved.set(chatId, end.messages),
    })
  await Promise.all(['a', 'b'].map(async id => (await chats.send(question(id), answer)).text()))
  const topic = client.topic('chats', { value: json() })
  const both = () => Promise.all([chats.messages('a'), chats.messages('b')])
  expect(await both()).toEqual([saved.get('a'), saved.get('b')])
  await topic.eraseAll({ prefix: 'ann%2Fb/a/' })
  expect(await both()).toEqual([[], saved.get('b')])
  await topic.eraseAll({ prefix: 'ann%2Fb/' })
  expect(await both()).toEqual([[], []])
})

it('the transport sends one message, and the server adds the stored ones', async () => {
  await using broker = await startBroker({ topics: TOPICS })
  await using client = connect(broker)
  const folder = mkdtempSync(join(import.meta.dirname, '.snippet-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'transport.js'), /^```js title="transport.js"\n(.*?)^```$/ms.exec(PAGE)![1]!)
  const { transport } = await import(join(folder, 'transport.js'))
  const answer = vi.fn<Answer>(() => new ReadableStream({ start: stream => stream.close() }))
  const chats = createChats(client).of('ann')
  using _fetch = vi
    .spyOn(globalThis, 'fetch')
    .mockImplementation((_, init) => chats.send(new Request(broker.url, init), answer))
  for (const id of ['first', 'second']) {
    const messages = [QUESTION, { ...QUESTION, id }]
    await Array.fromAsync(await transport.sendMessages({ chatId: 'a', trigger: 'submit-message', messages }))
  }
  expect(answer.mock.lastCall![0].messages.map(({ id }) => id)).toEqual(['first', 'second'])
})

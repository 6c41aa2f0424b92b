// @module-tag slow
/** The clients and adapters of the Durable Streams protocol, as they are published. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { buffer } from 'node:stream/consumers'
import { DurableStream, IdempotentProducer, stream } from '@durable-streams/client'
import { createStateSchema } from '@durable-streams/state'
import { createStreamDB } from '@durable-streams/state/db'
import {
  durableStreamConnection,
  materializeSnapshotFromDurableStream,
  toDurableChatSessionResponse,
} from '@durable-streams/tanstack-ai-transport'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type HttpStreams, JSON_TYPE, startHttpStreams } from '../../../packages/broker/src/testing/http-streams.ts'
import { temporaryFolder } from '../../../packages/testkit/src/index.ts'

const contentType = 'application/json'

async function newStream(type = contentType): Promise<DurableStream> {
  return DurableStream.create({ url: (await startHttpStreams()).url('a'), contentType: type })
}

/** A node with the stream `a`, and what stops it and starts it again at the same address. */
async function restartable(): Promise<HttpStreams & { restart(): Promise<unknown> }> {
  const folder = temporaryFolder('streams')
  onTestFinished(() => folder[Symbol.dispose]())
  const streams = await startHttpStreams({ dataDir: folder.path })
  await streams.write('PUT', 'a', JSON_TYPE, '1')
  const { broker } = streams
  const restart = () => broker.close().then(() => startHttpStreams({ dataDir: folder.path, port: broker.address.port }))
  return { ...streams, restart }
}

/** Collects messages. `ended` resolves when the stream is closed, and to the error if the client gives up. */
async function follow(url: string, live: 'sse' | 'long-poll'): Promise<{ seen: unknown[]; ended: Promise<unknown> }> {
  const seen: unknown[] = []
  const response = await stream({ url, live })
  onTestFinished(() => response.cancel())
  response.subscribeJson(({ items }) => void seen.push(...items))
  return { seen, ended: response.closed.catch((error: unknown) => error) }
}

describe('@durable-streams/client', () => {
  test('gets 100,000 small messages of a producer with default options once, in order', async () => {
    const handle = await newStream()
    const errors: Error[] = []
    const producer = new IdempotentProducer(handle, 'bulk', { onError: error => errors.push(error) })
    const sent = Array.from({ length: 100_000 }, (_, n) => ({ n, text: 'token' }))
    for (const message of sent) producer.append(JSON.stringify(message))
    await producer.close()
    expect(errors).toEqual([])
    const read = await (await handle.stream({ live: false })).json()
    expect(read.length).toBe(sent.length)
    expect(JSON.stringify(read) === JSON.stringify(sent)).toBe(true)
  })

  test('keeps the order of batches that are under way together', async () => {
    const handle = await newStream()
    const producer = new IdempotentProducer(handle, 'many', { maxBatchBytes: 1 })
    const sent = Array.from({ length: 200 }, (_, n) => n)
    for (const n of sent) producer.append(String(n))
    await producer.close()
    expect(await (await handle.stream({ live: false })).json()).toEqual(sent)
  })

  test('fences a producer whose id another one claims, and stops one whose stream is closed', async () => {
    const handle = await newStream()
    const errors: string[] = []
    const onError = ({ name }: Error): number => errors.push(name)
    const first = new IdempotentProducer(handle, 'writer', { epoch: 3, onError })
    const second = new IdempotentProducer(handle, 'writer', { autoClaim: true, onError })
    const send = (producer: IdempotentProducer, message: string): Promise<void> => {
      producer.append(message)
      return producer.flush()
    }
    await send(first, '1')
    await send(second, '2')
    await send(first, '3')
    await handle.close()
    await send(second, '4')
    expect(errors).toEqual(['StaleEpochError', 'SequenceGapError'])
    expect(await (await handle.stream({ live: false })).json()).toEqual([1, 2])
  })

  test.each([
    ['text/plain', Buffer.from(' a\n  b\n\n€ ')],
    ['application/octet-stream', Buffer.of(0, 13, 10, 255, 32)],
  ])('gets %s by events as it was appended, byte by byte', async (type, bytes) => {
    const handle = await newStream(type)
    const read = buffer((await handle.stream({ live: 'sse' })).bodyStream())
    for (const byte of bytes) await handle.append(Uint8Array.of(byte))
    await handle.close()
    expect(await read).toEqual(bytes)
  })

  test('gives up at a topic without keys, and shows what to do', async () => {
    const { broker } = await startHttpStreams()
    await expect(DurableStream.create({ url: `${broker.url}/v1/streams/plain/a` })).rejects.toThrow(/millrace topics/)
  })

  describe.each(['sse', 'long-poll'] as const)('with %s', live => {
    test('gives up when the stream is deleted', async () => {
      const handle = await newStream()
      const { seen, ended } = await follow(handle.url, live)
      await handle.append('1')
      await expect.poll(() => seen).toEqual([1])
      await handle.delete()
      expect(await ended).toMatchObject({ status: 404 })
    })

    test('goes on when its node has stopped and started', async () => {
      const { url, write, restart } = await restartable()
      const { seen, ended } = await follow(url('a'), live)
      await write('POST', 'a', JSON_TYPE, '2')
      await expect.poll(() => seen).toEqual([1, 2])
      await restart()
      await new DurableStream({ url: url('a'), contentType }).close({ body: '3' })
      expect(await ended).toBeUndefined()
      await expect.poll(() => seen).toEqual([1, 2, 3])
    })
  })
})

test('EventSource goes on after a restart, and stops at the end', async () => {
  const { url, restart } = await restartable()
  const program = `const source = new EventSource(process.argv[1])
    source.addEventListener('data', ({ data }) => console.log(data))
    const alive = setInterval(() => source.readyState === EventSource.CLOSED && clearInterval(alive), 50)`
  const child = spawn(process.execPath, ['--experimental-eventsource', '-e', program, url('a?offset=-1&live=sse')])
  onTestFinished(() => void child.kill())
  const ended = once(child, 'close')
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })
  await expect.poll(() => output).toBe('[1]\n')
  await restart()
  await new DurableStream({ url: url('a'), contentType }).close({ body: '2' })
  await ended
  expect(output).toBe('[1]\n[2]\n')
})

test('@durable-streams/tanstack-ai-transport shows a chat to a tab that opens in the middle of an answer, across a restart', async () => {
  const node = await restartable()
  const url = node.url('chat')
  const tabIsOpen = Promise.withResolvers<void>()
  async function* answer() {
    yield { type: 'TEXT_MESSAGE_START', messageId: 'answer', role: 'assistant' }
    yield { type: 'TEXT_MESSAGE_CONTENT', messageId: 'answer', delta: 'Hello' }
    await tabIsOpen.promise
    yield { type: 'TEXT_MESSAGE_CONTENT', messageId: 'answer', delta: ', you' }
  }
  const newMessages = [{ id: 'question', role: 'user', parts: [{ type: 'text', content: 'Hi' }] }]
  await toDurableChatSessionResponse({ stream: { writeUrl: url }, newMessages, responseStream: answer() })
  const saying = (...texts: string[]) => ({ messages: texts.map(content => ({ parts: [{ content }] })) })
  const snapshot = () => materializeSnapshotFromDurableStream({ readUrl: url })
  await expect.poll(snapshot).toMatchObject(saying('Hi', 'Hello'))

  const tab = durableStreamConnection({ sendUrl: url, readUrl: url }).subscribe()[Symbol.asyncIterator]()
  expect((await tab.next()).value).toMatchObject(saying('Hi', 'Hello'))
  await node.restart()
  tabIsOpen.resolve()
  expect((await tab.next()).value).toMatchObject({ delta: ', you' })
  await tab.return?.()
  expect(await snapshot()).toMatchObject(saying('Hi', 'Hello, you'))
})

test('@durable-streams/state loads a collection, and follows its changes', async () => {
  type User = { id: string; name: string }
  const validate = (value: unknown) => ({ value: value as User })
  const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const
  const state = createStateSchema({ users: { schema, type: 'user', primaryKey: 'id' } })
  const handle = await newStream()
  for (const id of ['1', '2']) await handle.append(JSON.stringify(state.users.insert({ value: { id, name: 'new' } })))
  const db = createStreamDB({ streamOptions: { url: handle.url, contentType }, state })
  onTestFinished(() => db.close())
  await db.preload()
  expect(db.collections.users.size).toBe(2)
  await handle.append(JSON.stringify(state.users.delete({ key: '1' })))
  await handle.append(JSON.stringify(state.users.update({ value: { id: '2', name: 'Ada' } })))
  await expect.poll(() => [...db.collections.users.values()]).toMatchObject([{ id: '2', name: 'Ada' }])
})

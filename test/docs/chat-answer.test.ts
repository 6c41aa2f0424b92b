/** The chat's writer and its route for Next.js, with a model that the test feeds. */
// @module-tag slow
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { startBroker } from '@millrace/broker'
import { connect, json } from '@millrace/client'
import type { UIMessageChunk } from 'ai'
import { MockLanguageModelV4 } from 'ai/test'
import { afterAll, afterEach, expect, it, vi } from 'vitest'

const doStream = vi.fn()
const after = vi.fn()
vi.doMock('../../examples/chat/src/model.ts', () => ({ model: new MockLanguageModelV4({ doStream }) }))
vi.doMock('next/server', () => ({ after }))
const broker = await startBroker({ topics: { chats: { keys: true, partitions: 1 } } })
vi.stubEnv('MILLRACE_URL', broker.url)
const { answerOf, chunksOf, client, promptOf, writeAnswer } = await import('../../examples/chat/src/answer.ts')

afterEach(() => {
  vi.useRealTimers()
  vi.resetAllMocks()
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

const INTERRUPTED = 'This answer was interrupted. Please ask again.'
const prepare = async () => [{ role: 'user' as const, content: 'Why?' }]
const isModelAborted = (): boolean => doStream.mock.lastCall![0].abortSignal.aborted

/** Makes the model say these words, and then wait. */
function modelSays(words: readonly string[]) {
  let parts!: ReadableStreamDefaultController
  const start = (controller: ReadableStreamDefaultController) => {
    parts = controller
  }
  doStream.mockResolvedValue({ stream: new ReadableStream({ start }) })
  const say = (delta: string) => parts.enqueue({ type: 'text-delta', id: 't', delta })
  const end = () => {
    parts.enqueue({ type: 'finish', finishReason: { unified: 'stop' }, usage: { inputTokens: {}, outputTokens: {} } })
    parts.close()
  }
  parts.enqueue({ type: 'text-start', id: 't' })
  words.forEach(say)
  return { say, end }
}

async function stored(id: string) {
  const answer = { text: '' }
  for await (const chunk of chunksOf('ann', id, {})) {
    if (chunk.type === 'text-delta') answer.text += chunk.delta
    if (chunk.type === 'finish') Object.assign(answer, chunk.messageMetadata)
  }
  return answer
}

it('keeps 1,000 appends in flight, and no more', async () => {
  const words = Array.from({ length: 1_500 }, (_, at) => `${at} `)
  modelSays(words).end()
  const answer = answerOf('ann', 'slow')
  const append = answer.append.bind(answer)
  const link = Promise.withResolvers<void>()
  const spy = vi.spyOn(answer, 'append').mockImplementation(chunk => append(chunk).finally(() => link.promise))
  const written = writeAnswer(answer, prepare)
  await expect.poll(() => spy.mock.calls.length).toBe(1_000)
  await client.flush()
  expect(spy).toHaveBeenCalledTimes(1_000)
  link.resolve()
  await written
  expect(await stored('slow')).toEqual({ text: words.join(''), note: '' })
})

it('stores nothing after a chunk that is too large, and aborts the model', async () => {
  modelSays(['a', 'x'.repeat(3_000_000), 'b', 'c'])
  await expect(writeAnswer(answerOf('ann', 'large'), prepare)).rejects.toMatchObject({ code: 'RECORD_TOO_LARGE' })
  expect([await stored('large'), isModelAborted()]).toEqual([{ text: 'a', note: INTERRUPTED }, true])
})

it('stores nothing after a chunk that finds the buffer full', async () => {
  modelSays(['a', 'x'.repeat(100_000), 'b', 'c']).end()
  await using small = connect(broker.url, { bufferBytesMax: 65_536 })
  const answer = small.topic('chats', { value: json<UIMessageChunk>() }).stream('ann/full')
  await expect(writeAnswer(answer, prepare)).rejects.toMatchObject({ code: 'BUFFER_FULL' })
  expect(await stored('full')).toEqual({ text: 'a', note: INTERRUPTED })
})

it('does not close an answer whose last append fails', async () => {
  modelSays(['a']).end()
  const answer = answerOf('ann', 'last')
  const append = answer.append.bind(answer)
  vi.spyOn(answer, 'append').mockImplementation(async chunk => {
    if (chunk.type !== 'finish') return append(chunk)
    await setImmediate()
    throw new Error('refused')
  })
  await expect(writeAnswer(answer, prepare)).rejects.toThrow('refused')
  expect(await stored('last')).toEqual({ text: 'a', note: INTERRUPTED })
})

it("encodes a tool's result as the AI SDK does", async () => {
  const output = [Number.NaN, Buffer.from('a'), new Error('no')]
  await answerOf('ann', 'tool').close({ type: 'tool-output-available', toolCallId: 'c', output })
  const { value: item } = await answerOf('ann', 'tool').read().next()
  expect(item?.value).toMatchObject({ output: [null, { type: 'Buffer', data: [97] }, {}] })
})

it('replays why the model has finished', async () => {
  await answerOf('ann', 'cut').close({ type: 'finish', finishReason: 'length' })
  const chunks: UIMessageChunk[] = []
  for await (const chunk of chunksOf('ann', 'cut', {})) chunks.push(chunk)
  expect(chunks.at(-1)).toMatchObject({ finishReason: 'length' })
})

it('leaves an empty answer out of the prompt', async () => {
  const parts = [{ type: 'step-start' as const }, { type: 'text' as const, text: '' }]
  expect(await promptOf([{ id: 'a', role: 'assistant', parts }])).toEqual([])
})

it.for(['', 'abc'])('gives up on a model that hangs after "%s", but not on a slow one', async text => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  // Fake timers lack the method that `using` calls.
  const setFake = setTimeout
  using _disposable = vi.spyOn(globalThis, 'setTimeout').mockImplementation((...args) => {
    const timer = setFake(...args)
    return Object.assign(timer, { [Symbol.dispose]: () => clearTimeout(timer) })
  })
  const { say } = modelSays([])
  if (text === '') doStream.mockReturnValue(new Promise(() => {}))
  const id = `hangs-${text}`
  const failure = writeAnswer(answerOf('ann', id), prepare).catch(String)
  await expect.poll(() => doStream).toHaveBeenCalled()
  for (const word of text) {
    vi.advanceTimersByTime(90_000)
    say(word)
    await expect.poll(async () => (await stored(id)).text).toContain(word)
  }
  vi.advanceTimersByTime(120_000)
  expect(await failure).toBe('Error: The model hangs.')
  expect([await stored(id), isModelAborted()]).toEqual([{ text, note: INTERRUPTED }, true])
})

it('the route for Next.js checks requests, runs the model once, and gives `after` the writer', async () => {
  // The path is computed, because the types of Next.js are not installed.
  const route = await import(join(import.meta.dirname, '../../examples/chat/src/app/api/chat/route.ts'))
  const call = (method: string, id: string, body: string | null = null): Promise<Response> =>
    route[method](new Request(`http://localhost/api/chat?id=${id}`, { method, body }))
  const asked = JSON.stringify({ messages: [{ id: 'q', role: 'user', parts: [{ type: 'text', text: 'Why?' }] }] })
  expect((await call('GET', '../ann/slow')).status).toBe(400)
  for (const body of ['{', 'null', '{"messages":[]}']) expect((await call('POST', 'a', body)).status).toBe(400)
  expect(await (await call('GET', 'a')).text()).toContain('not stored')

  modelSays(['Because'])
  const responses = [await call('POST', 'a', asked), await call('POST', 'a', asked), await call('GET', 'a')]
  const [written] = after.mock.calls[0]!
  expect(await Promise.race([written, setImmediate('running')])).toBe('running')
  await call('DELETE', 'a')
  await written
  for (const response of responses) expect(await response.text()).toMatch(/Because.*Stopped/s)

  await call('DELETE', 'early')
  expect(await (await call('POST', 'early', asked)).text()).toContain('Stopped')
  expect([doStream.mock.calls.length, isModelAborted()]).toEqual([1, true])
})

// @module-tag slow
/** The routes of `millrace/ai` on three nodes, with answers that the test feeds. */
import { setImmediate } from 'node:timers/promises'
import { connect, json, MillraceError } from '@millrace/client'
import { type Answer, type AnswerCall, type ChatsOptions, createChats } from '@millrace/client/ai'
import * as web from '@millrace/client/web'
import type { UIMessage, UIMessageChunk } from 'ai'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'
import { StreamLeases } from '../../../packages/client/src/features/streams/stream-leases.ts'
import { ChatPage, routesOf } from './chat-page.ts'

const POLL = { timeout: 20_000 }
const INTERRUPTED = 'This answer was interrupted. Please ask again.'
const QUESTION: UIMessage = { id: 'q', role: 'user', parts: [{ type: 'text', text: 'Why?' }] }
const BEGIN: UIMessageChunk[] = [{ type: 'start-step' }, { type: 'text-start', id: 't' }]
const ASKS_TO_REFUND: UIMessageChunk[] = [
  ...says('One moment.'),
  { type: 'tool-input-available', toolCallId: 'c', toolName: 'refund', input: {} },
  { type: 'tool-approval-request', toolCallId: 'c', approvalId: 'a' },
]
const REFUNDS: UIMessageChunk[] = [
  { type: 'tool-output-available', toolCallId: 'c', output: 'refunded' },
  ...says('Done.'),
]
let nodes: readonly MemoryNode[]

beforeAll(async () => {
  nodes = await startMemoryNodes(3)
  await using client = connect(nodes[0]!.url)
  await client.topics.create('chats', { partitions: 1, keys: true })
  return async () => void (await Promise.all(nodes.map(node => node.close())))
})

function word(delta: string): UIMessageChunk {
  return { type: 'text-delta', id: 't', delta }
}

function says(text: string): UIMessageChunk[] {
  return [...BEGIN, word(text), { type: 'text-end', id: 't' }]
}

/** One server of an application. Each call of its model waits for the test's chunks, unless one was planned. */
function startServer(options: ChatsOptions = {}, open = connect) {
  const client = open(nodes[0]!.url)
  const failures: unknown[] = []
  const chats = createChats(client, { onError: error => failures.push(error), ...options })
  const calls: (AnswerCall & { say(...chunks: UIMessageChunk[]): void; end(): void })[] = []
  const planned: UIMessageChunk[][] = []
  const answer: Answer = call =>
    new ReadableStream({
      start(controller) {
        const say = (...chunks: UIMessageChunk[]) => void chunks.map(chunk => controller.enqueue(chunk))
        calls.push({ ...call, say, end: () => controller.close() })
        if (planned.length === 0) return
        say(...planned.shift()!)
        controller.close()
      },
    })
  onTestFinished(() => client.close())
  const ann = chats.of('ann')
  return {
    client,
    chats,
    ann,
    answer,
    calls,
    planned,
    failures,
    open: async (id: string, sendsOne = false) =>
      new ChatPage(routesOf(ann, answer), { id, sendsOne, messages: await ann.messages(id) }),
    call: (at: number) => vi.waitUntil(() => calls[at], POLL),
  }
}

function post(body: unknown, init: RequestInit = {}): Request {
  const headers = { 'content-type': 'application/json' }
  return new Request('http://localhost/api/chat', { method: 'POST', headers, body: JSON.stringify(body), ...init })
}

const get = (signal?: AbortSignal) => new Request('http://localhost/', { signal: signal ?? null })
const textsOf = (messages: readonly UIMessage[]): string[] =>
  messages.map(({ parts }) => parts.flatMap(part => (part.type === 'text' ? part.text : [])).join(' '))
const shown = ({ chat }: ChatPage) => [
  ...textsOf(chat.messages),
  ...(chat.error ? [`error: ${chat.error.message}`] : []),
]
const newId = (): string => crypto.randomUUID()

test.for([undefined, null, '', '..', 7, '\ud800', 'x'.repeat(321)])('the bad owner number %# opens nothing', owner => {
  expect(() => startServer().chats.of(owner as string)).toThrow(/^owner: must be the id of the signed-in user/)
})

test('an owner reaches no chat of another, whatever the names', async () => {
  const { chats, answer, calls, call } = startServer()
  const id = newId()
  const response = await chats.of('team/ann').send(post({ id, messages: [QUESTION] }), answer)
  for (const other of ['team', 'team%2Fann', 'Team/ann']) {
    expect(await chats.of(other).messages(id)).toEqual([])
    expect((await chats.of(other).resume(get(), id)).status).toBe(204)
    expect((await chats.of(other).resume(get(), `ann/${id}`)).status).toBe(400)
    await chats.of(other).stop(id)
  }
  ;(await call(0)).say(...says('mine'))
  calls[0]!.end()
  expect(await response.text()).toMatch(/mine(?!.*interrupted)/s)
})

test.for([
  [400, 'not JSON', post(0, { body: '{' })],
  [400, 'not JSON', post(0, { body: null })],
  [400, 'id of a chat', post(null)],
  [400, 'id of a chat', post({ id: '../a', messages: [QUESTION] })],
  [400, '"message" needs an id', post({ id: 'bad' })],
  [400, 'needs "messages"', post({ id: 'bad', messages: [] })],
  [400, '"messages[1]" needs', post({ id: 'bad', messages: [QUESTION, { id: 'a', role: 'user', content: 'old' }] })],
  [413, 'limit of 1000 bytes', post({ id: 'bad', messages: [QUESTION], more: 'ü'.repeat(500) })],
  [415, 'application/json', post({ id: 'bad', messages: [QUESTION] }, { headers: { 'content-type': 'text/plain' } })],
] as const)('a bad request gets %d, "%s", and stores nothing', async ([status, text, request]) => {
  const { ann, answer, calls } = startServer({ requestBytesMax: 1_000 })
  const response = await ann.send(request, answer)
  expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(text)])
  expect([calls, await ann.messages('bad')]).toEqual([[], []])
})

test('a missing topic and wrong options are named', async () => {
  const { client, ann, answer } = startServer({ topic: 'none' })
  await expect(ann.send(post({ id: 'a', messages: [QUESTION] }), answer)).rejects.toMatchObject({
    code: 'UNKNOWN_TOPIC',
  })
  await expect(ann.send(get(), answer, { after: 1 } as never)).rejects.toThrow('option after')
  expect(() => createChats(client, { silenceMs: 0 })).toThrow('silenceMs')
  expect(() => createChats(client, { ttlMs: 1 } as never)).toThrow('option ttlMs')
})

test('a request that reaches two servers at once runs the model once', async () => {
  const servers = [startServer(), startServer()]
  const body = { id: newId(), messages: [QUESTION] }
  for (const { planned } of servers) planned.push(says('once'), says('once'))
  const texts = await Promise.all(
    [...servers, ...servers].map(async ({ ann, answer }) => (await ann.send(post(body), answer)).text()),
  )
  expect([new Set(texts).size, servers.flatMap(({ calls }) => calls).length]).toEqual([1, 1])
  expect(textsOf(await servers[0]!.ann.messages(body.id))).toEqual(['Why?', 'once'])
})

test('an approved tool runs once, however many windows answer it, and its answer is shown once', async () => {
  const { open, planned, calls } = startServer()
  const id = newId()
  planned.push(ASKS_TO_REFUND, REFUNDS, says('Welcome.'))
  const first = await open(id)
  await first.chat.sendMessage({ text: 'Refund' })
  const [agrees, denies] = [await open(id), await open(id)]
  const respond = async (page: ChatPage, approved: boolean) => {
    await page.chat.addToolApprovalResponse({ id: 'a', approved })
    await page.idle()
    return shown(page)
  }
  expect(await respond(first, true)).toEqual(['Refund', 'One moment. Done.'])
  await first.chat.sendMessage({ text: 'Thanks' })
  expect(await respond(agrees, true)).toEqual(['Refund', 'One moment. Done.'])
  expect((await respond(denies, false)).at(-1)).toMatch(/^error: This was answered already/)
  expect([calls.length, shown(await open(id))]).toEqual([3, ['Refund', 'One moment. Done.', 'Thanks', 'Welcome.']])
  expect(JSON.stringify(await calls[2]!.prompt()).match(/"tool-call"/g)).toHaveLength(1)
})

test('an approval whose answer has failed at once can be sent again', async () => {
  const { open, planned } = startServer()
  const status = (data: number): UIMessageChunk => ({ type: 'data-status', id: 's', data })
  planned.push([status(1), ...ASKS_TO_REFUND], [status(2), { type: 'error', errorText: 'overloaded' }], REFUNDS)
  const page = await open(newId())
  await page.chat.sendMessage({ text: 'Refund' })
  await page.chat.addToolApprovalResponse({ id: 'a', approved: true })
  await page.idle()
  expect(shown(page).at(-1)).toBe('error: overloaded')
  await page.chat.sendMessage()
  expect(shown(page)).toEqual(['Refund', 'One moment. Done.'])
})

test.for([false, true])(
  'a regeneration and an edit drop the later messages; one message a request: %s',
  async sendsOne => {
    const { open, planned } = startServer()
    const id = newId()
    const { chat } = await open(id, sendsOne)
    planned.push(...['1', '2', '3', '4', '5', '6'].map(says))
    const stored = async () => shown(await open(id))
    await chat.sendMessage({ text: 'A' })
    await chat.sendMessage({ text: 'B' })
    await chat.regenerate()
    await chat.regenerate()
    expect(await stored()).toEqual(['A', '1', 'B', '4'])
    for (const text of ['C', 'A']) await chat.sendMessage({ text, messageId: chat.messages[0]!.id })
    expect(await stored()).toEqual(['A', '6'])
  },
)

test.for([
  ['millrace', connect],
  ['millrace/web', web.connect],
] as const)('with %s, Stop on another server ends all windows and aborts the model', async ([, open]) => {
  const [writer, other] = [startServer({}, open), startServer({}, open)]
  const id = newId()
  const first = await writer.open(id)
  const sent = first.chat.sendMessage({ text: 'Why?' })
  const { say, signal } = await writer.call(0)
  say(...BEGIN, word('Because'))
  await expect.poll(() => shown(first), POLL).toEqual(['Why?', 'Because'])
  const second = await other.open(id)
  const resumed = second.chat.resumeStream()
  expect((await other.ann.stop(id)).status).toBe(204)
  await Promise.all([sent, resumed, writer.chats.finished()])
  expect([shown(first), shown(second)]).toEqual(Array(2).fill(['Why?', 'Because']))
  expect([signal.aborted, writer.failures]).toEqual([true, []])
})

test('an answer that was stopped while the model thought is left out of the next prompt', async () => {
  const { ann, open, call } = startServer()
  const id = newId()
  const page = await open(id)
  const sent = page.chat.sendMessage({ text: 'First' })
  ;(await call(0)).say(
    { type: 'start-step' },
    { type: 'reasoning-start', id: 'r', providerMetadata: { openai: { itemId: 'r' } } },
  )
  await expect.poll(() => page.chat.lastMessage?.parts.length, POLL).toBe(2)
  await Promise.all([ann.stop(id), sent])
  void page.chat.sendMessage({ text: 'Second' })
  const { prompt, end } = await call(1)
  expect((await prompt()).map(({ role }) => role)).toEqual(['user', 'user'])
  end()
  await page.idle()
})

test('a question in another window stops the answer, and `follow` reports it', async () => {
  const { ann, open, call, planned } = startServer()
  const id = newId()
  const events = (await ann.follow(get(), id)).body!.pipeThrough(new TextDecoderStream()).getReader()
  const next = async (): Promise<string[]> => {
    const { value = '' } = await events.read()
    return value.startsWith('data: ') ? textsOf(JSON.parse(value.slice(6))) : next()
  }
  expect(await next()).toEqual([])
  const first = await open(id)
  const sent = first.chat.sendMessage({ text: 'A' })
  expect(await next()).toEqual(['A'])
  const { say, signal } = await call(0)
  say(...BEGIN, word('half'))
  await expect.poll(() => shown(first), POLL).toEqual(['A', 'half'])
  planned.push(says('whole'))
  await Promise.all([(await open(id, true)).chat.sendMessage({ text: 'B' }), sent])
  expect((await next()).slice(0, 3)).toEqual(['A', 'half', 'B'])
  await expect.poll(() => signal.aborted, POLL).toBe(true)
  await events.cancel()
})

test('an answer outlives its request and changes of the leader; `waitUntil` and `finished` wait for it', async () => {
  const { chats, ann, answer, call, open } = startServer()
  const id = newId()
  const left = new AbortController()
  const waitUntil = vi.fn()
  const response = await ann.send(post({ id, messages: [QUESTION], tone: 'dry' }, { signal: left.signal }), answer, {
    waitUntil,
  })
  left.abort()
  await response.text()
  const { say, end, body, owner, chatId, signal } = await call(0)
  expect([body.tone, owner, chatId]).toEqual(['dry', 'ann', id])
  const page = await open(id)
  const resumed = page.chat.resumeStream()
  const words = Array.from({ length: 3_000 }, (_, at) => `${at} `)
  say(...BEGIN)
  for (const node of [1, 2, 3]) {
    say(...words.slice(1_000 * (node - 1), 1_000 * node).map(word))
    await nodes[0]!.cluster.lead('chats', 0, node)
  }
  const waits = [chats.finished(), waitUntil.mock.calls[0]![0]]
  expect(await Promise.race([...waits, setImmediate('running')])).toBe('running')
  end()
  await Promise.all([...waits, resumed])
  expect([shown(page), signal.aborted]).toEqual([['Why?', words.join('')], false])
})

test('a part and a question above the size of a record arrive whole', async () => {
  const { open, planned, client } = startServer()
  const id = newId()
  // Quotes double when a piece is escaped, and a cut may fall into a surrogate pair.
  const [question, text] = ['"'.repeat(1_500_000), '€🙂'.repeat(700_000)]
  const image = { type: 'file', mediaType: 'image/png', url: `data:image/png;base64,${'A'.repeat(5_000_000)}` } as const
  planned.push([...says(text), image], says('Yes.'))
  const page = await open(id)
  await page.chat.sendMessage({ text: question })
  await page.chat.sendMessage({ text: 'Sure?' })
  const { messages } = (await open(id)).chat
  expect(textsOf(messages).join() === [question, text, 'Sure?', 'Yes.'].join()).toBe(true)
  expect(JSON.stringify(messages) === JSON.stringify(page.chat.messages)).toBe(true)
  const bytes = async () => (await client.topic('chats', { value: json() }).stream(`ann/${id}/turns`).describe()).bytes!
  const before = await bytes()
  planned.push(says('Yes.'))
  await page.chat.sendMessage({ text: 'Really?' })
  expect((await bytes()) - before).toBeLessThan(1_000)
})

test('each chunk is a message of the stream, and a replay joins deltas and leaves out transient data', async () => {
  const { ann, answer, planned, client } = startServer()
  const id = newId()
  const chunks = [...BEGIN, word('a'), word('b'), { type: 'data-toast', data: 1, transient: true } as const]
  planned.push([{ type: 'start', messageId: 'mine' }, ...chunks])
  expect(await (await ann.send(post({ id, messages: [QUESTION] }), answer)).text()).toContain('data-toast')
  expect(await (await ann.resume(get(), id)).text()).toMatch(/"messageId":"mine".*"delta":"ab"}\n\ndata: \[DONE]/s)
  const topic = client.topic('chats', { value: json() })
  const [name] = (await Array.fromAsync(topic.streams({ prefix: `ann/${id}/` }), ({ name }) => name)).filter(
    each => !each.endsWith('/turns'),
  )
  expect((await Array.fromAsync(topic.stream(name!).read(), ({ value }) => value)).slice(1, -1)).toEqual(chunks)
})

test('a part above the limit ends the answer with an error that names the limit', async () => {
  const { open, planned, calls, failures } = startServer()
  planned.push([...BEGIN, word('a'), word('x'.repeat(17_000_000)), word('b')])
  const page = await open(newId())
  await page.chat.sendMessage({ text: 'Why?' })
  expect(shown(page)).toEqual(['Why?', 'a', 'error: A part of the answer (text-delta) is above the limit of 16 MiB.'])
  expect([calls[0]!.signal.aborted, failures.length]).toEqual([true, 1])
})

test('nothing is stored after an append that has failed', async () => {
  const { open, call, failures, chats, client } = startServer()
  const page = await open(newId())
  const sent = page.chat.sendMessage({ text: 'Why?' })
  const { say, end, signal } = await call(0)
  say(...BEGIN, word('a'))
  await expect.poll(() => shown(page), POLL).toEqual(['Why?', 'a'])
  const append = vi.spyOn(Object.getPrototypeOf(client.topic('chats', { value: json() }).stream('any')), 'append')
  onTestFinished(() => append.mockRestore())
  append.mockRejectedValueOnce(new MillraceError('BUFFER_FULL', 'the buffer is full'))
  say(word('b'), word('c'), word('d'))
  end()
  await Promise.all([sent, chats.finished()])
  expect([shown(page), signal.aborted]).toEqual([['Why?', 'a', `error: ${INTERRUPTED}`], true])
  expect(failures).toMatchObject([{ code: 'BUFFER_FULL' }])
})

test.for<[string, Answer, RegExp, string]>([
  ['throws', () => Promise.reject(new Error('secret')), /secret/, 'An error occurred.'],
  [
    'breaks',
    () => new ReadableStream({ pull: stream => stream.error(new Error('secret')) }),
    /secret/,
    'An error occurred.',
  ],
  ['is no stream', () => ({}) as never, /must return a stream/, 'An error occurred.'],
  ['never begins', () => new Promise(() => {}), /silent/, 'The model has been silent for 0.05 s.'],
  ['hangs', () => new ReadableStream(), /silent/, 'The model has been silent for 0.05 s.'],
])('an answer that %s is logged, and the page gets an error without secrets', async ([, answer, logged, errorText]) => {
  const { ann, failures } = startServer({ silenceMs: 50 })
  const spy = vi.fn(answer)
  const page = new ChatPage(routesOf(ann, spy), { id: newId() })
  await page.chat.sendMessage({ text: 'Why?' })
  expect([shown(page), spy.mock.calls[0]![0].signal.aborted]).toEqual([['Why?', `error: ${errorText}`], true])
  expect(failures.map(String)).toEqual([expect.stringMatching(logged)])
})

test('readers learn of a server that has ended during its answer', async () => {
  const [writer, other] = [startServer({ leaseMs: 1_000 }), startServer()]
  const id = newId()
  await writer.ann.send(post({ id, messages: [QUESTION] }), writer.answer).then(({ body }) => body!.cancel())
  ;(await writer.call(0)).say(...BEGIN, word('Because'))
  await expect.poll(async () => textsOf(await other.ann.messages(id)), POLL).toEqual(['Why?', 'Because'])
  const page = await other.open(id)
  await Promise.all([page.chat.resumeStream(), writer.client.close()])
  expect(shown(page)).toEqual(['Why?', 'Because', `error: ${INTERRUPTED}`])
})

test('an erasure ends a running answer, and the chat can begin again', async () => {
  const { ann, open, call, client, chats, planned, failures } = startServer()
  const id = newId()
  const page = await open(id)
  const sent = page.chat.sendMessage({ text: 'Secret' })
  const { signal } = await call(0)
  await client.topic('chats', { value: json() }).eraseAll({ prefix: `ann/${id}/` })
  await Promise.all([sent, chats.finished()])
  expect([shown(page).at(-1), signal.aborted, failures]).toEqual(['error: This answer is no longer stored.', true, []])
  expect([await ann.messages(id), (await ann.stop(id)).status]).toEqual([[], 204])
  planned.push(says('Hello.'))
  await (await open(id)).chat.sendMessage({ text: 'New' })
  expect(textsOf(await ann.messages(id))).toEqual(['New', 'Hello.'])
})

test('a chat whose beginning has left the log is refused as expired', async () => {
  const { ann, answer, planned, client } = startServer({ topic: 'brief' })
  await client.topics.create('brief', { partitions: 1, keys: true })
  planned.push(says('1'), says('2'))
  for (const id of ['a', 'b']) await (await ann.send(post({ id: 'old', message: { ...QUESTION, id } }), answer)).text()
  const trim = post({ topic: 'brief', beforeOffset: 4 })
  expect((await fetch(`${nodes[0]!.url}/millrace.v1alpha1.TopicService/TrimPartition`, trim)).status).toBe(200)
  await expect.poll(async () => (await ann.resume(get(), 'old')).status, POLL).toBe(410)
  expect((await ann.send(post({ id: 'old', messages: [QUESTION] }), answer)).status).toBe(410)
  expect(await ann.messages('old')).toEqual([])
})

const tool = (toolCallId: string, state: string, fields: object = {}) => ({
  type: 'tool-any',
  toolCallId,
  state,
  input: {},
  ...fields,
})
const approved = (id: string) => tool(id, 'approval-responded', { approval: { id, approved: true } })
const done = (id: string, output: unknown) => tool(id, 'output-available', { output })
const resultOf = (toolCallId: string): UIMessageChunk => ({ type: 'tool-output-available', toolCallId, output: 1 })

test.for([
  [
    'a tool of the browser has failed there',
    [done('b', 1), approved('c')],
    [tool('b', 'output-error'), approved('c')],
    409,
    1,
  ],
  ['it has seen only the first result', [approved('b'), approved('c')], [done('b', 1), approved('c')], 409, 1],
  ['a Stop has come before its tool', [approved('c'), approved('d')], [done('c', 1), approved('d')], 200, 2],
  [
    'it repeats a result with the key `constructor`',
    [done('b', { constructor: {} })],
    [done('b', { constructor: {} })],
    200,
    1,
  ],
] as const)('a page continues a message that was continued before; %s', async ([, first, second, status, runs]) => {
  const { ann, answer, planned, calls } = startServer()
  const id = newId()
  planned.push([resultOf('c'), ...says('Done.')], [])
  const send = (parts: readonly object[]) =>
    ann.send(post({ id, messages: [QUESTION, { id: 'a', role: 'assistant', parts }] }), answer)
  await (await send(first)).text()
  const response = await send(second)
  await response.text()
  expect([response.status, calls.length]).toEqual([status, runs])
})

test('a chat goes on after a tool of the browser has returned undefined', async () => {
  const { open, planned, calls } = startServer()
  planned.push([{ type: 'tool-input-available', toolCallId: 'c', toolName: 'scroll', input: {} }], says('Done.'))
  const page = await open(newId())
  await page.chat.sendMessage({ text: 'Scroll' })
  await page.chat.addToolOutput({ tool: 'scroll', toolCallId: 'c', output: undefined })
  await page.idle()
  expect([shown(page), (await calls[1]!.prompt()).at(-1)?.role]).toEqual([['Scroll', 'Done.'], 'tool'])
})

test('a question that is submitted again after an error gets a new answer', async () => {
  const { open, planned } = startServer()
  planned.push([...says('Half'), { type: 'error', errorText: 'overloaded' }], says('Whole.'))
  const page = await open(newId())
  await page.chat.sendMessage({ text: 'Why?' })
  await page.chat.sendMessage({ text: 'Why?', messageId: page.chat.messages[0]!.id })
  expect(shown(page)).toEqual(['Why?', 'Whole.'])
})

test('a chunk that does not fit the earlier ones leaves the chat readable', async () => {
  const { open, planned } = startServer()
  const id = newId()
  planned.push([...says('Half'), word('after its end')])
  await (await open(id)).chat.sendMessage({ text: 'Why?' })
  expect(shown(await open(id))).toEqual(['Why?', 'Half'])
})

test('a continuation stores only the new parts of its message', async () => {
  const { ann, answer, planned, client } = startServer()
  const id = newId()
  const parts: object[] = []
  const messages = [QUESTION, { id: 'a', role: 'assistant', parts }]
  for (let round = 0; round < 10; round++) {
    parts.push(done(`c${round}`, 'x'.repeat(10_000)))
    planned.push([])
    await (await ann.send(post({ id, messages }), answer)).text()
  }
  expect(await ann.messages(id)).toEqual(messages)
  const { bytes } = await client.topic('chats', { value: json() }).stream(`ann/${id}/turns`).describe()
  expect(bytes).toBeLessThan(110_000)
})

test('an answer whose lease has expired is logged', async () => {
  const { open, failures, chats, call } = startServer({ leaseMs: 1_000 })
  const renewals = vi.spyOn(StreamLeases.prototype, 'add').mockImplementation(() => {})
  onTestFinished(() => renewals.mockRestore())
  const page = await open(newId())
  await page.chat.sendMessage({ text: 'Why?' })
  ;(await call(0)).say(...BEGIN)
  await chats.finished()
  expect([shown(page), failures]).toMatchObject([['Why?', `error: ${INTERRUPTED}`], [{ code: 'STREAM_CLOSED' }]])
})

test.for([false, true])(
  'an approval that later questions have overtaken is refused; one message a request: %s',
  async sendsOne => {
    const { open, planned, calls } = startServer()
    const id = newId()
    planned.push(ASKS_TO_REFUND, says('Welcome.'))
    const first = await open(id, sendsOne)
    await first.chat.sendMessage({ text: 'Refund' })
    const stale = await open(id, sendsOne)
    await first.chat.sendMessage({ text: 'No, thanks' })
    await stale.chat.addToolApprovalResponse({ id: 'a', approved: true })
    await stale.idle()
    expect([shown(stale).at(-1), calls.length]).toEqual([expect.stringMatching(/^error: This chat has changed/), 2])
    expect(shown(await open(id))).toEqual(['Refund', 'One moment.', 'No, thanks', 'Welcome.'])
  },
)

test('one message cannot continue an answer that is not stored', async () => {
  const { ann, answer } = startServer()
  const message = { id: 'a', role: 'assistant', parts: [approved('c')] }
  expect((await ann.send(post({ id: newId(), message }), answer)).status).toBe(409)
})

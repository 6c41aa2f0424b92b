/** The routes that `useChat` calls by default, and two more: `stop`, and `events` for the history. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { UI_MESSAGE_STREAM_HEADERS } from 'ai'
import * as v from 'valibot'
import { chunksOf } from './answer.ts'
import { ask, type Chat, chatOf, messagesOf, newestAnswerId, stop, turnsOf } from './chat.ts'
import { reply } from './reply.ts'

const CHAT_PATH = /^\/api\/chat\/([\w-]{1,64})\/(\w+)(?:\/(\w{1,64}))?$/
const BODY_BYTES_MAX = 4_194_304
const KEEP_ALIVE_MS = 15_000
const ID = v.pipe(v.string(), v.regex(/^[\w-]{1,64}$/))
const TEXT = v.object({ text: v.pipe(v.string(), v.trim(), v.nonEmpty(), v.maxLength(4_000)) })
/** The server takes only the last message, and has its own history. */
const LAST_MESSAGE = v.pipe(
  v.array(v.unknown()),
  v.transform(all => all.at(-1)),
  v.object({ id: ID, parts: v.tuple([TEXT]) }),
)
const SUBMISSION = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ id: ID, messages: LAST_MESSAGE, messageId: v.optional(ID) }),
)

/** The names of a user's streams begin with the user's id, so nobody can name those of others. */
export async function serveApi(
  user: string,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const left = new AbortController()
  response.once('close', () => left.abort())
  const { signal } = left
  if (request.method === 'POST' && path === '/api/chat') return submit(user, request, response, signal)
  const [, id, action, stoppedId] = CHAT_PATH.exec(path) ?? []
  if (id === undefined) return reply(response, 404, 'There is no such chat.')
  const chat = chatOf(user, id)
  switch (`${request.method} ${action}`) {
    case 'GET events':
      return sendEvents(response, historiesOf(chat, signal))
    case 'GET stream': {
      const answerId = await newestAnswerId(chat)
      if (answerId === undefined) return reply(response, 204)
      return sendEvents(response, chunksOf(chat.name, answerId, { live: true, signal }))
    }
    case 'POST stop':
      if (stoppedId === undefined) return reply(response, 404, 'The path lacks the id of the answer.')
      await stop(chat, stoppedId)
      return reply(response, 204)
    default:
      return reply(response, 404, 'There is no such call.')
  }
}

async function submit(
  user: string,
  request: IncomingMessage,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  if (!(Number(request.headers['content-length']) <= BODY_BYTES_MAX))
    return reply(response, 413, `A request needs a Content-Length of at most ${BODY_BYTES_MAX}.`)
  const body = v.safeParse(SUBMISSION, await text(request))
  if (!body.success) return reply(response, 400, v.summarize(body.issues))
  const { id, messages: last, messageId = '' } = body.output
  const chat = chatOf(user, id)
  const answerId = await ask(chat, { id: last.id, text: last.parts[0].text, replaces: messageId })
  await sendEvents(response, chunksOf(chat.name, answerId, { live: true, signal }))
}

/** The messages now, and after each further question. */
async function* historiesOf(chat: Chat, signal: AbortSignal): AsyncGenerator<unknown> {
  const { offset } = await chat.create()
  yield await messagesOf(chat, await turnsOf(chat))
  for await (const _turn of chat.read({ from: offset, live: true, signal }))
    yield await messagesOf(chat, await turnsOf(chat))
}

async function sendEvents(response: ServerResponse, events: AsyncIterable<unknown>): Promise<void> {
  response.writeHead(200, UI_MESSAGE_STREAM_HEADERS)
  // Proxies end a response that stays silent.
  using _keepAlive = setInterval(() => response.write(':\n\n'), KEEP_ALIVE_MS)
  for await (const event of events) response.write(`data: ${JSON.stringify(event)}\n\n`)
  response.end()
}

/** What the server answers. The names of a user's streams begin with the user's id, so nobody can name those of others. */
import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { answerOf, closeIfAbandoned, stopAnswer } from './answer.ts'
import { ask, chatOf } from './chat.ts'
import { nodes, readUrl, signsTokens, TOPIC } from './cluster.ts'
import { forwardRead } from './gateway.ts'
import { logIn, userOf } from './login.ts'
import { loadPageFiles } from './page-files.ts'

const API_PATH = /^\/api\/chats\/([\w-]{1,64})\/(?:answers\/([\w-]{1,64})\/)?(\w+)$/
const QUESTION_BYTES_MAX = 16_384

const files = await loadPageFiles()

export async function route(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://localhost')
  if (url.pathname.startsWith('/api/')) return serveApi(request, url, response)
  if (request.method !== 'GET') return reply(response, 405, 'Only GET is allowed here.')
  if (url.pathname.startsWith(`/v1/streams/${TOPIC}/`)) return serveRead(request, url, response)

  if (url.pathname === '/' && userOf(request) === undefined) logIn(response)
  if (url.pathname === '/' && !url.searchParams.has('chat')) {
    response.setHeader('location', `/?chat=${randomUUID()}`)
    return reply(response, 302)
  }
  const file = files.get(url.pathname)
  if (file === undefined) return reply(response, 404, 'There is no such page.')
  response.setHeader('content-security-policy', "default-src 'self'")
  reply(response, 200, file.text, file.type)
}

async function serveRead(request: IncomingMessage, url: URL, response: ServerResponse): Promise<void> {
  const user = userOf(request)
  const isOwn = user !== undefined && url.pathname.startsWith(`/v1/streams/${TOPIC}/${user}/`)
  // Without tokens, the nodes give any stream to anybody.
  if (!signsTokens && !isOwn) return reply(response, 403, 'This is not your chat.')
  await forwardRead(nodes, url, response)
}

async function serveApi(request: IncomingMessage, url: URL, response: ServerResponse): Promise<void> {
  const user = userOf(request)
  if (user === undefined) return reply(response, 401, 'Load the page again to log in.')
  const [, chatId, answerId, action] = API_PATH.exec(url.pathname) ?? []
  if (chatId === undefined) return reply(response, 404, 'There is no such chat.')
  const chat = chatOf(user, chatId)
  const answer = answerId === undefined ? undefined : answerOf(chat.name, answerId)
  const call = `${request.method} ${action}`

  if (call === 'GET stream') {
    if (answer === undefined) await chat.create()
    // `createDurableChatTransport` expects this form.
    return reply(response, 200, JSON.stringify({ streamUrl: await readUrl((answer ?? chat).name) }), 'application/json')
  }
  if (call === 'POST answers' && answer === undefined) {
    if (!(Number(request.headers['content-length']) <= QUESTION_BYTES_MAX))
      return reply(response, 413, `A question needs a Content-Length of at most ${QUESTION_BYTES_MAX}.`)
    const question = (await text(request)).trim()
    if (question === '') return reply(response, 400, 'The question is empty.')
    await ask(chat, question)
  } else if (call === 'POST stop' && answer !== undefined) await stopAnswer(answer)
  else if (call === 'POST check' && answer !== undefined) await closeIfAbandoned(answer)
  else return reply(response, 404, 'There is no such call.')
  reply(response, 204)
}

export function reply(response: ServerResponse, status: number, body: string = '', type: string = 'text/plain'): void {
  response.writeHead(status, { 'content-type': `${type}; charset=utf-8`, 'cache-control': 'no-store' }).end(body)
}

/** Serves the page, and passes the calls of users who are logged in to the API. */
import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { serveApi } from './api.ts'
import { logIn, userOf } from './login.ts'
import { loadPageFiles } from './page-files.ts'
import { reply } from './reply.ts'

const files = await loadPageFiles()

export async function route(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://localhost')
  const user = userOf(request)
  if (url.pathname.startsWith('/api/')) {
    if (user === undefined) return reply(response, 401, 'Load the page again to log in.')
    return serveApi(user, url.pathname, request, response)
  }
  if (request.method !== 'GET') return reply(response, 405, 'Only GET is allowed here.')

  if (url.pathname === '/' && user === undefined) logIn(response)
  if (url.pathname === '/' && !url.searchParams.has('chat')) {
    response.setHeader('location', `/?chat=${randomUUID()}`)
    return reply(response, 302)
  }
  const file = files.get(url.pathname)
  if (file === undefined) return reply(response, 404, 'There is no such page.')
  response.setHeader('content-security-policy', "default-src 'self'")
  reply(response, 200, file.text, file.type)
}

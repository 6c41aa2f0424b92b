/** The chat's server with Hono: `node src/main.ts`. Start as many as you need; any of them can take any request. */
import { hash, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import type { Server } from 'node:http'
import { serve } from '@hono/node-server'
import { type Context, Hono } from 'hono'
import { getCookie, setCookie } from 'hono/cookie'
import { HTTPException } from 'hono/http-exception'
import type { Broker } from 'millrace/broker'
import { loadPageFiles } from './page-files.ts'

const broker = process.env.MILLRACE_URL === undefined ? await startOwnBroker() : undefined
// This module reads MILLRACE_URL when it is loaded.
const { answer, chats } = await import('./chats.ts')

const app = new Hono()
  .post('/api/chat', c => chats.of(userOf(c)).send(c.req.raw, answer))
  .get('/api/chat/:id/stream', c => chats.of(userOf(c)).resume(c.req.raw, c.req.param('id')))
  .delete('/api/chat/:id/stream', c => chats.of(userOf(c)).stop(c.req.param('id')))
  .get('/api/chat/:id/events', c => chats.of(userOf(c)).follow(c.req.raw, c.req.param('id')))
  .get('/', async (c, next) => {
    if (getCookie(c, 'chat-session') === undefined)
      setCookie(c, 'chat-session', randomUUID(), { httpOnly: true, sameSite: 'Lax', maxAge: 365 * 86_400 })
    return c.req.query('chat') ? await next() : c.redirect(`/?chat=${randomUUID()}`)
  })
for (const [path, { type, text }] of await loadPageFiles())
  app.get(path, c => c.body(text, 200, { 'content-type': type, 'content-security-policy': "default-src 'self'" }))

const port = Number(process.env.PORT ?? 3000)
const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port }) as Server
await once(server, 'listening')
console.log(`The chat is at http://127.0.0.1:${port}`)

await once(process, 'SIGTERM')
// A proxy's open connection must not keep bringing new questions.
server.close().prependListener('request', (_, response) => response.setHeader('connection', 'close'))
await chats.finished()
// Pages follow their chat indefinitely. They reconnect to another server.
server.closeAllConnections()
await broker?.close()
process.exit()

/** Stands in for your login: each browser has a random secret in a cookie, and is a user. */
function userOf(c: Context): string {
  const secret = getCookie(c, 'chat-session')
  if (!secret) throw new HTTPException(401, { message: 'Load the page again to log in.' })
  // The user's id begins the names of streams, so it must not reveal the secret.
  return hash('sha256', secret).slice(0, 32)
}

async function startOwnBroker(): Promise<Broker> {
  const { startBroker } = await import('millrace/broker')
  const started = await startBroker({ dataDir: '.millrace', topics: { chats: { keys: true } } })
  process.env.MILLRACE_URL = started.url
  return started
}

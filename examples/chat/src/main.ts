/** The server of the chat: `node src/main.ts`. Start as many as you need; any of them can take any request. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { MillraceError } from 'millrace'
import type { Broker } from 'millrace/broker'
import { reply } from './reply.ts'

const broker = process.env.MILLRACE_URL === undefined ? await startOwnBroker() : undefined
// These modules read MILLRACE_URL when they are loaded.
const { client, finishAnswers } = await import('./answer.ts')
const { route } = await import('./routes.ts')

const port = Number(process.env.PORT ?? 3000)

const server = createServer((request, response) => {
  route(request, response).catch((error: unknown) => {
    const code = error instanceof MillraceError ? error.code : undefined
    // The page has closed the connection, or this server has.
    if (code === 'CANCELLED' || (code === 'SHUTTING_DOWN' && request.socket.destroyed)) return
    if (code === 'UNKNOWN_STREAM' && !response.headersSent)
      return reply(response, 404, 'There is no such chat or answer.')
    process.stderr.write(`${request.method} ${request.url?.split('?')[0]} failed: ${String(error)}\n`)
    if (response.headersSent) response.destroy()
    else reply(response, 500, 'The server has failed. Its log says why.')
  })
})
await once(server.listen(port, '127.0.0.1'), 'listening')
process.stdout.write(`The chat is at http://127.0.0.1:${port}\n`)

await once(process, 'SIGTERM')
// A proxy's open connection must not keep bringing new questions.
server.close().prependListener('request', (_, response) => response.setHeader('connection', 'close'))
await finishAnswers()
// Pages follow their history indefinitely. They reconnect to another server.
server.closeAllConnections()
await client.close()
await broker?.close()

async function startOwnBroker(): Promise<Broker> {
  const { startBroker } = await import('millrace/broker')
  const started = await startBroker({ dataDir: '.millrace', topics: { chats: { keys: true, retentionMs: 0 } } })
  process.env.MILLRACE_URL = started.url
  return started
}

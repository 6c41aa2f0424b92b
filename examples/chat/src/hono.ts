import { once } from 'node:events'
import type { Server } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { serve } from '@hono/node-server'
import { Hono } from 'hono'
import { client, finishAnswers, serveAnswer } from './answer.ts'

const app = new Hono().all('/api/chat', context => serveAnswer(context.req.raw, 'guest'))
const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: Number(process.env.PORT ?? 3000) }) as Server

await once(process, 'SIGTERM')
// A proxy's open connection must not keep bringing new questions.
server.close().prependListener('request', (_, response) => response.setHeader('connection', 'close'))
await finishAnswers()
await sleep(1_000) // Readers get the last chunks.
server.closeAllConnections()
await finishAnswers()
await client.close()

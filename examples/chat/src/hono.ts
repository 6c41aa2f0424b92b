import { once } from 'node:events'
import { serve } from '@hono/node-server'
import { Hono } from 'hono'
import { client, finishAnswers, serveAnswer } from './answer.ts'

const app = new Hono().all('/api/chat', context => serveAnswer(context.req.raw, 'guest'))
const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: Number(process.env.PORT ?? 3000) })

await once(process, 'SIGTERM')
await once(server.close(), 'close')
await finishAnswers()
await client.close()

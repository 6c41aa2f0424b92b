/** An application's server that does not produce the sessions: it resumes them through Redis, for `GET /NAME`. */
import { createServer, type ServerResponse } from 'node:http'
import { openResumableContext } from './resumable-context.ts'

/** First argument, as JSON. */
export interface ResumingConfig {
  readonly modules: string
  readonly port: number
  readonly redisPort: number
}

const { modules, port, redisPort } = JSON.parse(process.argv[2] ?? '') as ResumingConfig
const context = await openResumableContext(modules, redisPort, new AsyncDisposableStack())

async function resume(name: string, response: ServerResponse): Promise<void> {
  const stream = await context.resumeExistingStream(name)
  if (stream === undefined || stream === null) {
    response.writeHead(404).end('the session is unknown or has ended')
    return
  }
  response.writeHead(200, { 'content-type': 'text/event-stream' })
  for await (const text of stream) response.write(text)
  response.end()
}

createServer((request, response) => {
  resume(new URL(request.url ?? '', 'http://localhost').pathname.slice(1), response).catch((error: Error) => {
    if (response.headersSent) response.destroy(error)
    else response.writeHead(500).end(error.message)
  })
}).listen(port, '127.0.0.1')

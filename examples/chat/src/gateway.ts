/**
 * Gives browsers one address for all nodes, since clients of the Durable Streams protocol know only one. It stands in for
 * your load balancer: route `/v1/streams/` to the nodes there, and delete this file. Pages then need signed tokens.
 */
import type { ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'

const PASSED_HEADERS = /^(content-type|cache-control|retry-after|stream-.*)$/

/** Passes a read on to the first node that takes it. */
export async function forwardRead(nodes: readonly string[], url: URL, response: ServerResponse): Promise<void> {
  const browserLeft = new AbortController()
  response.once('close', () => browserLeft.abort())
  for (const node of nodes) {
    // A node that is down, stops or is cut off from the others is no error as long as another one answers.
    const answer = await fetch(node + url.pathname + url.search, { signal: browserLeft.signal }).catch(() => undefined)
    if (answer === undefined || answer.status === 503) {
      await answer?.body?.cancel()
      continue
    }
    const headers = [...answer.headers].filter(([name]) => PASSED_HEADERS.test(name))
    response.writeHead(answer.status, Object.fromEntries(headers))
    // If either side breaks off, this destroys the connection to the other. The page notices that, and reads again.
    await pipeline(answer.body ?? [], response).catch(() => response.destroy())
    return
  }
  response.writeHead(503).end('No node of Millrace answers.')
}

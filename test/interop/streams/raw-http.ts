/** HTTP for tests that decide when an answer is read and when its connection ends. */
import { type IncomingMessage, type RequestOptions, request } from 'node:http'

export interface ServerEvent {
  readonly type: string
  readonly data: string
}

/** The data of an event of the type `control`. */
export interface Control {
  readonly streamNextOffset: string
  readonly upToDate?: boolean
  readonly streamClosed?: boolean
}

/** Resolves with the head of the answer. Without an `agent` the request has a connection of its own. */
export function send(url: string, options: RequestOptions = {}, body?: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request(url, { agent: false, ...options }, resolve)
      .on('error', reject)
      .end(body)
  })
}

/** Parses server-sent events whose lines end with `\n`. Like a browser, it drops an event that is cut off. */
export async function* serverEvents(body: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const bytes of body) {
    const blocks = (rest + decoder.decode(bytes, { stream: true })).split('\n\n')
    rest = blocks.pop()!
    for (const block of blocks) {
      const lines = block.split('\n')
      const data = valuesOf('data:', lines)
      if (data.length > 0) yield { type: valuesOf('event:', lines).at(-1) ?? 'message', data: data.join('\n') }
    }
  }
}

function valuesOf(field: string, lines: readonly string[]): string[] {
  return lines.filter(line => line.startsWith(field)).map(line => line.slice(field.length).replace(/^ /, ''))
}

/**
 * Server-sent events for EventSource (https://html.spec.whatwg.org/multipage/server-sent-events.html). EventSource
 * reconnects with its last event id when a stream ends, but never after a status other than 200. So retryable errors
 * are sent as an event, with status 200, and end the stream.
 */
import type { MillraceError } from '@millrace/record'
import { clearInterval, setInterval } from '@millrace/record/real-timers'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { header, type NodeRequest, type NodeResponse, writeAll } from '../../../base/support/node-http.ts'
import { errorLine, sendError } from '../http-error.ts'

export const EVENT_STREAM_HEADERS: Readonly<Record<string, string>> = {
  'content-type': 'text/event-stream; charset=utf-8',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  // Disable nginx buffering, which would delay events.
  'x-accel-buffering': 'no',
}

/**
 * Many proxies close connections that were silent for 50 or 60 s. The SSE standard recommends a keep-alive comment
 * every 15 s.
 */
const SILENCE_MS_MAX = 15_000

/** Minimum EventSource reconnect delay. Jitter of up to the same amount keeps clients from reconnecting together. */
const RETRY_MS = 2_000

/** Whether the client accepts server-sent events, as EventSource does. */
export function wantsEvents(request: NodeRequest): boolean {
  const reads = request.method === 'GET' || request.method === 'HEAD'
  return reads && accepts(header(request, 'accept'), 'text/event-stream')
}

/** Whether an Accept header names a media type, with a quality above 0. */
export function accepts(accept: string | undefined, type: string): boolean {
  return (accept ?? '').split(',').some(range => {
    const [name, ...parameters] = range.split(';').map(part => part.trim().toLowerCase())
    return name === type && !parameters.some(parameter => /^q\s*=\s*0(\.0*)?$/.test(parameter))
  })
}

/**
 * Renders a server-sent event named `error`.
 *
 * @param id read position at which the client resumes. Default: it keeps its last event id
 */
export function errorEvent(error: MillraceError, id?: string): string {
  return `${id === undefined ? '' : `id: ${id}\n`}event: error\ndata: ${errorLine(error)}\n\n`
}

/** How long the client waits before it reconnects. */
export function retryField(): string {
  return `retry: ${RETRY_MS + Math.floor(Math.random() * RETRY_MS)}\n`
}

/** Answers a failed request. Errors that are not retryable have their status, which closes an EventSource. */
export function answerError(request: NodeRequest, response: NodeResponse, reason: unknown): void {
  const error = toMillraceError(reason)
  if (!wantsEvents(request) || !error.retryable || response.headersSent) {
    sendError(response, reason)
    return
  }
  response.writeHead(200, { ...EVENT_STREAM_HEADERS })
  response.end(`${retryField()}${errorEvent(error)}`)
}

/** Writes events, and comments to keep an idle connection open. */
export class EventStream {
  readonly #response: NodeResponse
  readonly #timer: NodeJS.Timeout
  /** Number of writes blocked on backpressure. */
  #waiting = 0

  /** @param idleMs silence after which a comment is sent; at most 15 s */
  constructor(response: NodeResponse, idleMs: number) {
    this.#response = response
    this.#timer = setInterval(() => this.#comment(), Math.min(idleMs, SILENCE_MS_MAX))
  }

  /** Writes with backpressure. Resolves to false if the client has disconnected. */
  async write(text: string | Uint8Array): Promise<boolean> {
    this.#timer.refresh()
    this.#waiting++
    try {
      return await writeAll(this.#response, text)
    } finally {
      this.#waiting--
    }
  }

  /** Stops sending SSE keep-alive comments. */
  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }

  #comment(): void {
    if (this.#waiting === 0) void this.write(': idle\n\n')
  }
}

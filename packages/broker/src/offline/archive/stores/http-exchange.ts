/** One HTTP request and its whole response. Unlike `fetch`, `node:http` sends a body without copying it. */
import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'

export interface HttpRequest {
  readonly method: string
  readonly url: URL
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array | undefined
}

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

export interface Deadlines {
  /** Limit of the time in which no byte is sent or received. */
  readonly idleMs: number
  readonly totalMs: number
}

/**
 * A body of this size waits for `100 Continue`. A server that refuses a request during its upload closes the connection, and
 * the reason would be lost.
 */
const CONTINUE_BYTES_MIN = 1 << 20
/** Some proxies never send `100 Continue`. */
const CONTINUE_WAIT_MS = 1_000
const RESPONSE_BYTES_MAX = 1 << 30

/**
 * Does not follow redirects.
 * @throws Error with a `code` such as ECONNRESET, also for a body that is cut off, or ETIMEDOUT
 */
export async function exchange(
  { method, url, headers, body }: HttpRequest,
  { idleMs, totalMs }: Deadlines,
  signal: AbortSignal,
): Promise<HttpResponse> {
  const waits = body !== undefined && body.length >= CONTINUE_BYTES_MIN
  const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
    method,
    headers: {
      ...headers,
      ...(body !== undefined && { 'content-length': body.length }),
      ...(waits && { expect: '100-continue' }),
    },
    timeout: idleMs,
    signal,
  })
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>()
  const expire = (): void => reject(errorWithCode('ETIMEDOUT'))
  const send = (): void => {
    if (!request.writableEnded) request.end(body)
  }
  const deadline = setTimeout(expire, totalMs)
  const fallback = waits ? setTimeout(send, CONTINUE_WAIT_MS) : undefined
  request.on('error', reject).on('timeout', expire).on('continue', send)
  request.on('response', response => {
    clearTimeout(fallback)
    readResponse(response).then(resolve, reject)
  })
  if (!waits) send()
  try {
    const response = await promise
    if (!request.writableFinished) request.destroy()
    return response
  } catch (error) {
    request.destroy()
    throw error
  } finally {
    clearTimeout(deadline)
    clearTimeout(fallback)
  }
}

async function readResponse(response: IncomingMessage): Promise<HttpResponse> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > RESPONSE_BYTES_MAX) throw errorWithCode('EMSGSIZE')
    chunks.push(chunk)
  }
  return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks, bytes) }
}

function errorWithCode(code: string): Error {
  return Object.assign(new Error(code), { code })
}

/** One HTTP request to a node. `fetch` takes neither a CA nor a client certificate. */
import { type IncomingMessage, request as plainRequest } from 'node:http'
import { request as secureRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import type { Credentials } from '@millrace/credentials'

export interface HttpCall {
  readonly url: string
  readonly credentials: Credentials
  /** JSON body of a POST. If absent, the request is a GET. */
  readonly body?: string
  readonly timeoutMs: number
}

export interface HttpResponse {
  readonly status: number
  readonly body: string
}

/** @throws Error if the connection or TLS handshake fails, or a certificate file is unreadable */
export async function callHttp({ url, credentials, body, timeoutMs }: HttpCall): Promise<HttpResponse> {
  // A node that knows the deadline reports what it is waiting for before the request times out.
  const postHeaders = { 'content-type': 'application/json', 'connect-timeout-ms': timeoutMs }
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = url.startsWith('https:') ? secureRequest : plainRequest
    const options = {
      method: body === undefined ? 'GET' : 'POST',
      headers: { ...credentials.headers, ...(body !== undefined && postHeaders) },
      agent: credentials.agent(url),
      signal: AbortSignal.timeout(timeoutMs),
    }
    request(url, options, resolve).once('error', reject).end(body)
  })
  return { status: response.statusCode ?? 0, body: await text(response) }
}

/** The smallest login there is: each browser gets a random secret in a cookie, and is a user. Put your own sessions here. */
import { hash, randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'

const YEAR_SECONDS = 365 * 24 * 60 * 60

/** The id of the user. It begins the names of streams, so it is no secret, and must not contain a slash. */
export function userOf(request: IncomingMessage): string | undefined {
  const secret = /(?:^|; )chat-session=([^;]+)/.exec(request.headers.cookie ?? '')?.[1]
  return secret === undefined ? undefined : hash('sha256', secret).slice(0, 32)
}

export function logIn(response: ServerResponse): void {
  const attributes = `Path=/; Max-Age=${YEAR_SECONDS}; HttpOnly; SameSite=Lax`
  response.setHeader('set-cookie', `chat-session=${randomUUID()}; ${attributes}`)
}

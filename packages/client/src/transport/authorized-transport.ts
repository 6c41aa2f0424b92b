/** Sends the token of the client with each call. No message shows a token, not even one that cannot be used. */
import type { Transport } from '@connectrpc/connect'
import { plainToken, tokenProblem } from '@millrace/credentials/secret-text'
import { MillraceError } from '@millrace/record'
import { rpcError } from './rpc-error.ts'

/** A function is asked at each call, so a renewed token counts at once. Undefined: there is none now. */
export type TokenSource = string | (() => string | undefined)

export function authorizedTransport(transport: Transport, token: TokenSource): Transport {
  return {
    unary: async (method, signal, timeoutMs, header, input, contextValues) => {
      const headers = withToken(header, currentToken(token))
      return await transport.unary(method, signal, timeoutMs, headers, input, contextValues)
    },
    stream: async (method, signal, timeoutMs, header, input, contextValues) => {
      const sent = currentToken(token)
      const response = await transport.stream(method, signal, timeoutMs, withToken(header, sent), input, contextValues)
      if (typeof token === 'string') return response
      const check = (reason: unknown): never => {
        throw isRefused(reason) && currentToken(token) !== sent ? replaced(reason) : reason
      }
      return { ...response, message: withCheck(response.message, check) }
    },
  }
}

function withToken(given: ConstructorParameters<typeof Headers>[0], token: string | undefined): Headers {
  const headers = new Headers(given)
  if (token !== undefined) headers.set('authorization', `Bearer ${token}`)
  return headers
}

function isRefused(reason: unknown): boolean {
  return rpcError(reason, 'sent').code === 'UNAUTHENTICATED'
}

/** A stream is older than the new token. It counts as one that was lost, so that it is opened again. */
function replaced(cause: unknown): MillraceError {
  return new MillraceError('CONNECTION_LOST', 'the token of this stream counts no more: a new one is tried', { cause })
}

/** @param check gets the error that ends the messages, and throws */
function withCheck<T>(messages: AsyncIterable<T>, check: (reason: unknown) => never): AsyncIterable<T> {
  return {
    [Symbol.asyncIterator]() {
      const iterator = messages[Symbol.asyncIterator]()
      const end = iterator.return?.bind(iterator)
      return { next: () => iterator.next().catch(check), ...(end && { return: end }) }
    },
  }
}

/** @throws INVALID_ARGUMENT */
function currentToken(token: TokenSource): string | undefined {
  if (typeof token === 'string') return checkedToken(token)
  let found: string | undefined
  try {
    found = token()
  } catch (error) {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `option token: the function that should return it throws ${kindOf(error)}`,
    )
  }
  return found === undefined ? undefined : checkedToken(found)
}

/**
 * The token without what files and variables add to it.
 *
 * @throws INVALID_ARGUMENT
 */
export function checkedToken(token: unknown): string {
  if (typeof token !== 'string') {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `option token: a token is text, not ${token === null ? 'null' : typeof token}`,
    )
  }
  const plain = plainToken(token)
  const problem = tokenProblem(plain)
  if (problem === undefined) return plain
  throw new MillraceError('INVALID_ARGUMENT', `option token: the token ${problem}; it is not shown here`)
}

/** Not what the error says: that may contain the token, as when a file with one is parsed as JSON. */
function kindOf(error: unknown): string {
  if (!(error instanceof Error)) return 'something that is no Error'
  return 'code' in error && /^\w+$/.test(String(error.code)) ? `${error.name} (${error.code})` : error.name
}

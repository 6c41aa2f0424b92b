/**
 * Adds the client's token to each call, and retries with a renewed token if a node rejects it. A call is retried only
 * if the node reports that it had no effect.
 *
 * Two rejected tokens in a row end a call, because a third would not help. A token that expired on the way does not
 * count: it was valid when it was requested, so the next one is likely to be valid too.
 */
import type { Transport } from '@connectrpc/connect'
import { TOKEN_PREFIX } from '@millrace/credentials/secret-text'
import { MillraceError } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import type { ClientToken, Token } from './client-token.ts'
import { isFromBroker, rpcError } from './rpc-error.ts'

/** Bounds a unary call that takes longer than its tokens live. */
const TOKENS_PER_CALL_MAX = 5

export function authorizedTransport(transport: Transport, tokens: ClientToken): Transport {
  return {
    unary: async (method, signal, timeoutMs, header, input, contextValues) => {
      const send = (token: Token) =>
        transport.unary(method, signal, timeoutMs, withToken(header, token), input, contextValues)
      let askedMs = wallMs()
      const found = tokens.get(input, signal)
      let sent = found instanceof Promise ? await found : found
      let invalidTokens = 0
      for (let sentTokens = 1; ; sentTokens++) {
        try {
          return await send(sent)
        } catch (reason) {
          if (tokens.isFixed || isIdentityToken(sent) || !isTokenRefused(reason)) throw reason
          if (!hasExpiredSince(askedMs, reason) && ++invalidTokens > 1) throw reason
          if (sentTokens === TOKENS_PER_CALL_MAX) throw tokensTooShortLived(reason)
          askedMs = wallMs()
          const newer = await tokens.get(input, signal, sent)
          if (newer === sent) throw reason
          sent = newer
        }
      }
    },
    stream: async (method, signal, timeoutMs, header, input, contextValues) => {
      const askedMs = wallMs()
      const found = tokens.get(input, signal)
      const sent = found instanceof Promise ? await found : found
      const response = await transport.stream(method, signal, timeoutMs, withToken(header, sent), input, contextValues)
      if (tokens.isFixed) return response
      let isOpen = false
      const opened = (): void => {
        isOpen = true
        tokens.noteAccepted()
      }
      const isCurrent = async (): Promise<boolean> => (await tokens.get(input, signal, sent)) === sent
      const ended = async (reason: unknown): Promise<never> => {
        if (!isTokenRefused(reason)) throw reason
        const wasValid = isOpen || hasExpiredSince(askedMs, reason)
        if (!wasValid && !tokens.noteRefused(sent)) throw reason
        // If the token function fails here, the next stream reports the error.
        throw (await isCurrent().catch(() => false)) ? reason : renewal(reason)
      }
      return { ...response, message: watched(response.message, opened, ended) }
    },
  }
}

/** Whether a stream ended only because its token expired, and should be reopened with a new token. */
export function isRenewal({ code, retryable, cause }: MillraceError): boolean {
  return code === 'UNAUTHENTICATED' && retryable && cause !== undefined
}

function renewal(cause: unknown): MillraceError {
  const message = 'the token of this stream is no longer valid: retrying with a new one'
  return new MillraceError('UNAUTHENTICATED', message, { cause, retryable: true })
}

function tokensTooShortLived(cause: unknown): MillraceError {
  const message = `the call has outlasted ${TOKENS_PER_CALL_MAX} tokens in a row: try again, or use tokens that live longer`
  return new MillraceError('UNAUTHENTICATED', message, { cause, retryable: true })
}

/**
 * Whether a rejected token expired between `askedMs` and now. The client's clock must confirm the expiry, or a node
 * whose clock is ahead would cause endless renewals.
 */
function hasExpiredSince(askedMs: number, refusal: unknown): boolean {
  const { expireTime } = rpcError(refusal, 'sent').details
  return typeof expireTime === 'number' && askedMs < expireTime && expireTime <= wallMs()
}

function withToken(given: ConstructorParameters<typeof Headers>[0], token: Token): Headers {
  const headers = new Headers(given)
  if (token !== undefined) headers.set('authorization', `Bearer ${token}`)
  return headers
}

/**
 * Whether the cluster issued this token, rather than an OpenID provider. Calls rejected with such a token are not
 * retried, because older nodes may report the rejection after executing the call.
 */
function isIdentityToken(token: Token): boolean {
  return token?.startsWith(TOKEN_PREFIX) === true
}

function isTokenRefused(reason: unknown): boolean {
  const { code, outcome } = rpcError(reason, 'sent')
  return code === 'UNAUTHENTICATED' && outcome === 'not_stored' && isFromBroker(reason)
}

/**
 * Wraps a message stream.
 * @param opened called on the first message
 * @param ended receives the stream's error, and must reject
 */
function watched<T>(
  messages: AsyncIterable<T>,
  opened: () => void,
  ended: (reason: unknown) => Promise<never>,
): AsyncIterable<T> {
  return {
    [Symbol.asyncIterator]() {
      const iterator = messages[Symbol.asyncIterator]()
      const end = iterator.return?.bind(iterator)
      let first: ((result: IteratorResult<T>) => IteratorResult<T>) | undefined = result => {
        first = undefined
        opened()
        return result
      }
      return { next: () => iterator.next().then(first, ended), ...(end && { return: end }) }
    },
  }
}

/**
 * The option `token`: asks its function, and bounds the wait for its promise. No message shows a token, not even one that
 * cannot be used.
 */
import { plainToken, tokenProblem, withoutTokens } from '@millrace/credentials/secret-text'
import { MillraceError } from '@millrace/record'
import { timeLimit } from '../base/running-clock.ts'

/** Undefined: calls are made without one. */
export type Token = string | undefined

/** The function of the option `token` gets this right after a node has refused a token, and no argument otherwise. */
export interface TokenRefusal {
  /** The token, as it was sent. If the function still holds it, it should get a new one at once. */
  readonly refused: string
}

/** A function is asked at each call, so a renewed token counts at once. */
export type TokenSource = string | ((refusal?: TokenRefusal) => Token | PromiseLike<Token>)

export class ClientToken {
  readonly #source: TokenSource
  readonly #waitMsMax: number
  /** What ends each wait, with the request that waits. */
  readonly #waits = new Map<(error: Error) => void, object>()
  /** The first token with which a stream could not be opened, since one could. */
  #refused: { readonly token: Token } | undefined

  constructor(source: TokenSource, waitMsMax: number) {
    this.#source = source
    this.#waitMsMax = waitMsMax
  }

  get isFixed(): boolean {
    return typeof this.#source === 'string'
  }

  /**
   * The token for a request; a promise only if the function returns one.
   *
   * @param refused the token with which a node has just refused this request
   * @throws INVALID_ARGUMENT; UNAUTHENTICATED without a cause where the promise is rejected or late, or the signal fires
   */
  get(request: object, signal: AbortSignal | undefined, refused?: Token): Token | Promise<Token> {
    const source = this.#source
    let found: ReturnType<Exclude<TokenSource, string>>
    try {
      if (typeof source === 'string') found = source
      else found = refused === undefined ? source() : renewed(source, refused)
    } catch (error) {
      throw new MillraceError('INVALID_ARGUMENT', `${FUNCTION} throws ${kindOf(error)}`)
    }
    return isPromise(found) ? this.#wait(found, request, signal) : checkedIfAny(found)
  }

  /** Ends a request that still waits for its token. @returns its error; undefined: it does not wait */
  recall(request: object): MillraceError | undefined {
    for (const [end, waiting] of this.#waits) {
      if (waiting !== request) continue
      const error = unanswered()
      end(error)
      return error
    }
    return undefined
  }

  /** A node has opened a stream. */
  noteAccepted(): void {
    this.#refused = undefined
  }

  /** A node has refused to open a stream. @returns false if it is the second token in a row: a third one would not help */
  noteRefused(token: Token): boolean {
    this.#refused ??= { token }
    return this.#refused.token === token
  }

  close(reason: Error): void {
    for (const end of this.#waits.keys()) end(reason)
  }

  async #wait(found: PromiseLike<Token>, request: object, signal: AbortSignal | undefined): Promise<Token> {
    const { promise, resolve, reject } = Promise.withResolvers<Token>()
    const giveUp = (): void => reject(unanswered())
    const limit = timeLimit(this.#waitMsMax, giveUp)
    if (signal?.aborted) giveUp()
    signal?.addEventListener('abort', giveUp)
    this.#waits.set(reject, request)
    try {
      found.then(
        token => {
          // From now on the request is sent, so it must not count as recalled.
          this.#waits.delete(reject)
          resolve(token)
        },
        reason => reject(rejected(reason)),
      )
      return checkedIfAny(await promise)
    } finally {
      this.#waits.delete(reject)
      signal?.removeEventListener('abort', giveUp)
      limit.cancel()
    }
  }
}

const FUNCTION = 'option token: the function that should return it'

/** Whether a call was not made, because the function has given no token. */
export function lacksToken({ code, cause }: MillraceError): boolean {
  return code === 'UNAUTHENTICATED' && cause === undefined
}

function unanswered(): MillraceError {
  const message = `${FUNCTION} has not answered within attemptTimeoutMs, or before the call ended`
  return new MillraceError('UNAUTHENTICATED', message, { retryable: true })
}

/** A provider may be away for a moment. With a MillraceError, the function itself says why, and whether to try again. */
function rejected(reason: unknown): MillraceError {
  if (reason instanceof MillraceError)
    return new MillraceError('UNAUTHENTICATED', withoutTokens(reason.message), { retryable: reason.retryable })
  return new MillraceError('UNAUTHENTICATED', `${FUNCTION} rejects with ${kindOf(reason)}`, { retryable: true })
}

/** A function with an optional parameter of its own may fail on a {@link TokenRefusal}: it is then asked without one. */
function renewed(source: Exclude<TokenSource, string>, refused: string): Token | PromiseLike<Token> {
  try {
    const found = source({ refused })
    return isPromise(found) ? Promise.resolve(found).catch(() => source()) : found
  } catch {
    return source()
  }
}

function isPromise(found: Token | PromiseLike<Token>): found is PromiseLike<Token> {
  return typeof found === 'object' && typeof found?.then === 'function'
}

function checkedIfAny(token: Token): Token {
  return token === undefined ? undefined : checkedToken(token)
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
  // `fetch` has the code in the cause.
  const { code } = ('code' in error ? error : (error.cause ?? {})) as { readonly code?: unknown }
  return code !== undefined && /^\w+$/.test(String(code)) ? `${error.name} (${code})` : error.name
}

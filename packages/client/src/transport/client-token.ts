/**
 * Implements the `token` option: calls the token function and limits the wait for its promise. Error messages never
 * include a token, not even an invalid one.
 */
import { plainToken, tokenProblem, withoutTokens } from '@millrace/credentials/secret-text'
import { MillraceError } from '@millrace/record'
import { timeLimit } from '../base/running-clock.ts'

/** A bearer token, or undefined to make calls without one. */
export type Token = string | undefined

/** Passed to the `token` function right after a node has rejected a token. Otherwise the function gets no argument. */
export interface TokenRefusal {
  /** The rejected token. If it is still the cached one, fetch a new token now. */
  readonly refused: string
}

/** A token, or a function that is called for each request so that a renewed token takes effect immediately. */
export type TokenSource = string | ((refusal?: TokenRefusal) => Token | PromiseLike<Token>)

export class ClientToken {
  readonly #source: TokenSource
  readonly #waitMsMax: number
  /** Requests waiting for a token, keyed by the function that aborts each wait. */
  readonly #waits = new Map<(error: Error) => void, object>()
  /** The first token that a node has rejected since the last successfully opened stream. */
  #refused: { readonly token: Token } | undefined

  constructor(source: TokenSource, waitMsMax: number) {
    this.#source = source
    this.#waitMsMax = waitMsMax
  }

  get isFixed(): boolean {
    return typeof this.#source === 'string'
  }

  /**
   * Returns the token for a request, as a promise only if the token function returns one.
   *
   * @param refused the token that a node has just rejected for this request
   * @throws INVALID_ARGUMENT; UNAUTHENTICATED without a cause if the promise rejects or times out, or the signal fires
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

  /**
   * Aborts a request that is still waiting for its token.
   * @returns its error, or undefined if it was not waiting
   */
  recall(request: object): MillraceError | undefined {
    for (const [end, waiting] of this.#waits) {
      if (waiting !== request) continue
      const error = unanswered()
      end(error)
      return error
    }
    return undefined
  }

  /** Records that a node accepted a stream's token. */
  noteAccepted(): void {
    this.#refused = undefined
  }

  /**
   * Records that a node rejected a stream's token.
   * @returns false for a second distinct token in a row, since a third would not help
   */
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
          // The token has arrived and the request is about to be sent, so it can no longer be cancelled as unsent.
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

/** Whether a call was never sent because the token function failed. */
export function lacksToken({ code, cause }: MillraceError): boolean {
  return code === 'UNAUTHENTICATED' && cause === undefined
}

function unanswered(): MillraceError {
  const message = `${FUNCTION} has not answered within attemptTimeoutMs, or before the call ended`
  return new MillraceError('UNAUTHENTICATED', message, { retryable: true })
}

/**
 * Converts a rejection of the token function. It is retryable, as the provider may be briefly down, unless a
 * MillraceError says otherwise.
 */
function rejected(reason: unknown): MillraceError {
  if (reason instanceof MillraceError)
    return new MillraceError('UNAUTHENTICATED', withoutTokens(reason.message), { retryable: reason.retryable })
  return new MillraceError('UNAUTHENTICATED', `${FUNCTION} rejects with ${kindOf(reason)}`, { retryable: true })
}

/**
 * Calls the application's token callback to replace a rejected token. If it fails on the {@link TokenRefusal} argument,
 * perhaps expecting a different parameter, it is called again without arguments.
 */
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
 * Validates a token, and strips whitespace, quotes and similar artefacts of files and environment variables.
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

/** Describes an error by name and code only. Its message may contain the token, as JSON parse errors do. */
function kindOf(error: unknown): string {
  if (!(error instanceof Error)) return 'a non-Error value'
  // `fetch` puts the error code in the cause.
  const { code } = ('code' in error ? error : (error.cause ?? {})) as { readonly code?: unknown }
  return code !== undefined && /^\w+$/.test(String(code)) ? `${error.name} (${code})` : error.name
}

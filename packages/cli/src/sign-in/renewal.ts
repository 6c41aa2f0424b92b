/**
 * One attempt to refresh a login. Invariant: a refresh token is read, used and replaced under the file's lock, so only
 * one of several concurrent commands calls the provider, and the others read its result.
 */
import { wallMs } from '@millrace/record/real-timers'
import { type StopSignal, stopSignal } from '../process/stop-signal.ts'
import { CliError } from '../terminal/cli-error.ts'
import { readLogin, type StoredLogin, type Tokens, writeLogin } from './login-file.ts'
import { lockLogin } from './login-lock.ts'
import { ProviderClient, ProviderRefusal } from './provider-client.ts'

const ENDED = 'your login has ended: run millrace login'

/**
 * @param closing aborts the refresh unless the request has been sent
 * @param refused an access token to replace even though its refresh is not due
 * @returns the current tokens
 * @throws CliError with advice for the user
 */
export async function renewLogin(file: string, closing: AbortSignal, refused?: string): Promise<Tokens> {
  const holds = ({ renewTimeMs, accessToken }: Tokens): boolean => wallMs() < renewTimeMs && accessToken !== refused
  // Read the login without its lock first: its folder may be mounted read-only and refreshed externally.
  const stored = readLogin(file)?.tokens
  if (stored !== undefined && holds(stored)) return stored
  using stop = deferStop()
  const unlessSent = AbortSignal.any([closing, stop.signal])
  await using _lock = await lockLogin(file, unlessSent)
  const login = readLogin(file)
  if (login === undefined) throw new CliError(ENDED)
  const { provider, tokens } = login
  if (holds(tokens)) return tokens
  if (tokens.refreshToken === undefined) throw new CliError(ENDED)
  // Writing the login file also proves that the next refresh token can be stored, before the current one is spent.
  await postponeRenewal(login)
  try {
    const renewed = await new ProviderClient(provider, { unlessSent }).refresh(tokens.refreshToken)
    await writeLogin({ ...login, tokens: renewed })
    return renewed
  } catch (error) {
    if (!(error instanceof ProviderRefusal)) throw error
    if (error.reason !== 'invalid_grant') throw new CliError(`${error.message}: run millrace login`)
    await writeLogin({ ...login, tokens: { ...tokens, refreshToken: undefined } })
    throw new CliError(`${error.message}; ${ENDED}`)
  }
}

/** Postpones the stored refresh time, so that later commands do not each wait for an unreachable provider. */
function postponeRenewal(login: StoredLogin): Promise<void> {
  const { tokens } = login
  const renewTimeMs = Math.min(tokens.endTimeMs, (wallMs() + tokens.endTimeMs) / 2)
  return writeLogin({ ...login, tokens: { ...tokens, renewTimeMs } })
}

/** Defers a terminating signal, so that the response with the next refresh token is not lost. */
function deferStop(): StopSignal {
  const deferred = new AbortController()
  const stop = stopSignal(() => {
    if (deferred.signal.aborted) raise()
  })
  const raise = (): void => {
    stop[Symbol.dispose]()
    if (deferred.signal.aborted) process.kill(process.pid, stop.signal.reason as NodeJS.Signals)
  }
  stop.signal.addEventListener('abort', () => {
    // If the command has its own signal handler, it shuts down itself and waits for the refresh.
    if (process.listenerCount(stop.signal.reason as NodeJS.Signals) === 1) deferred.abort()
  })
  return { signal: deferred.signal, [Symbol.dispose]: raise }
}

/**
 * One attempt to renew a login. Invariant: a refresh token is read, used and replaced under the lock of its file, so of several
 * commands one asks the provider, and the others find its result.
 */
import { wallMs } from '@millrace/record/real-timers'
import { type StopSignal, stopSignal } from '../process/stop-signal.ts'
import { CliError } from '../terminal/cli-error.ts'
import { readLogin, type StoredLogin, type Tokens, writeLogin } from './login-file.ts'
import { lockLogin } from './login-lock.ts'
import { ProviderClient, ProviderRefusal } from './provider-client.ts'

const ENDED = 'your login has ended: run millrace login'

/**
 * @param closing gives up while the provider has not got the request
 * @param refused an access token that is to be replaced before its time
 * @returns the tokens to go on with
 * @throws CliError with what to do
 */
export async function renewLogin(file: string, closing: AbortSignal, refused?: string): Promise<Tokens> {
  const holds = ({ renewTimeMs, accessToken }: Tokens): boolean => wallMs() < renewTimeMs && accessToken !== refused
  // Without the lock, which a command cannot take where the folder is mounted read-only and renewed from outside.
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
  // Whoever cannot store the next refresh token must not use up this one.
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

/** If this attempt fails, the commands that follow do not each wait for a provider that is away. */
function postponeRenewal(login: StoredLogin): Promise<void> {
  const { tokens } = login
  const renewTimeMs = Math.min(tokens.endTimeMs, (wallMs() + tokens.endTimeMs) / 2)
  return writeLogin({ ...login, tokens: { ...tokens, renewTimeMs } })
}

/** Delays a signal that would end the process at once, since the answer with the next refresh token would be lost. */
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
    // A command that listens, too, ends in its own way, and waits for the renewal then.
    if (process.listenerCount(stop.signal.reason as NodeJS.Signals) === 1) deferred.abort()
  })
  return { signal: deferred.signal, [Symbol.dispose]: raise }
}

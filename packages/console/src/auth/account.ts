/**
 * The account that is signed in to this tab, and the renewal of its token.
 *
 * A refresh token must never be in two tabs: a provider that rotates them ends the session when one is used twice. A
 * duplicated tab gets a copy of `sessionStorage`, so the refresh token is there only between two loads of the page.
 */
import { type Provider, ProviderError, refresh, type Tokens } from './provider.ts'
import { TabStore } from './tab-store.ts'
import { keepToken, token } from './token.ts'

export interface Account {
  readonly provider: Provider
  readonly idToken: string | undefined
  /** When the access token came, by `Date.now()`: unlike `performance.now()`, that goes on while the machine sleeps. */
  readonly receivedMs: number
  readonly lifetimeMs: number
  /** Whether a refresh token belongs to it. In a duplicated tab, the original has that token. */
  readonly isRenewable: boolean
}

const CHECK_MS = 1_000
/** After a renewal that has failed. */
const AGAIN_MS = 5_000
/** A token ends at a whole second, and has taken a moment to arrive. */
const EARLY_END_MS = 2_000
/** For a provider that does not say. */
const DEFAULT_LIFETIME_S = 300

const stored = new TabStore<Account>('account')
const betweenLoads = new TabStore<string>('refresh-token')

let refreshToken: string | undefined
let renewal: Promise<ProviderError | undefined> | undefined
let failedMs = Number.NEGATIVE_INFINITY
/** The last renewal followed a refusal, and the node has accepted no call since. Another one would not help. */
let isRenewedInVain = false

export function account(): Account | undefined {
  return stored.read()
}

export function keepAccount(provider: Provider, tokens: Tokens): void {
  refreshToken = tokens.refresh_token
  keepToken(tokens.access_token)
  stored.write({
    provider,
    idToken: tokens.id_token,
    receivedMs: Date.now(),
    lifetimeMs: (tokens.expires_in ?? DEFAULT_LIFETIME_S) * 1_000,
    isRenewable: refreshToken !== undefined,
  })
}

/** Forgets all tokens of this tab. @returns the refresh token, for its revocation */
export function forgetTokens(): string | undefined {
  const last = refreshToken
  refreshToken = undefined
  keepToken('')
  stored.write(undefined)
  return last
}

/** To be called once, when the page is loaded. */
export function startRenewals(): void {
  refreshToken = betweenLoads.take()
  addEventListener('pagehide', () => {
    // A renewal that is under way may have used it up.
    if (renewal === undefined) betweenLoads.write(refreshToken)
    refreshToken = undefined
  })
  addEventListener('pageshow', ({ persisted }) => {
    if (persisted) refreshToken = betweenLoads.take()
  })
  // One long timer would be late by the time for which the machine has slept.
  setInterval(() => {
    if (refreshToken !== undefined && isDue() && performance.now() - failedMs >= AGAIN_MS) void renew()
  }, CHECK_MS)
}

/** Whether this tab has an account without its refresh token, as after it was duplicated or the browser unloaded it. */
export function lacksRefreshToken(): boolean {
  return refreshToken === undefined && account()?.isRenewable === true
}

/** The access token stays until it ends. */
export function giveUpRenewals(): void {
  const current = account()
  refreshToken = undefined
  if (current !== undefined) stored.write({ ...current, isRenewable: false })
}

/** Whether its last token has run out. */
export function hasEnded({ receivedMs, lifetimeMs }: Account): boolean {
  return refreshToken === undefined && Date.now() - receivedMs >= lifetimeMs - EARLY_END_MS
}

export function noteAccepted(): void {
  isRenewedInVain = false
}

/**
 * After the node has refused a token: it may have ended during a sleep, or the provider may have withdrawn its key.
 *
 * @returns whether there is another token to try
 * @throws ProviderError while the provider fails to renew a token that is due
 */
export async function replaceRefused(refused: string): Promise<boolean> {
  if (token() === refused && refreshToken !== undefined && !isRenewedInVain) {
    const failure = await renew()
    if (failure === undefined) isRenewedInVain = true
    else if (!failure.isFinal && isDue()) throw failure
  }
  return account() !== undefined && token() !== refused
}

/** Half of the token's lifetime is over, or its age is unknown since the clock was set back. */
function isDue(): boolean {
  const current = account()
  if (current === undefined) return false
  const ageMs = Date.now() - current.receivedMs
  return ageMs < 0 || ageMs >= current.lifetimeMs / 2
}

/** Joins the renewal that is under way. @returns why it has failed */
function renew(): Promise<ProviderError | undefined> {
  renewal ??= requestTokens().finally(() => {
    renewal = undefined
  })
  return renewal
}

async function requestTokens(): Promise<ProviderError | undefined> {
  const current = account()
  const used = refreshToken
  if (current === undefined || used === undefined) return undefined
  const { provider, idToken } = current
  try {
    const tokens = await refresh(provider, used)
    // The user may have signed out meanwhile. What the provider does not send again stays valid.
    if (refreshToken === used)
      keepAccount(provider, { refresh_token: used, ...(idToken !== undefined && { id_token: idToken }), ...tokens })
    return undefined
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error
    failedMs = performance.now()
    if (error.isFinal && refreshToken === used) giveUpRenewals()
    return error
  }
}

/**
 * The OpenID account that is signed in to this tab, and the refresh of its token.
 *
 * Two tabs must never share a refresh token: a provider that rotates tokens ends the session on reuse. A duplicated tab
 * copies `sessionStorage`, so the refresh token is stored there only between page loads.
 */
import { type Provider, ProviderError, refresh, type Tokens } from './provider.ts'
import { TabStore } from './tab-store.ts'
import { keepToken, token } from './token.ts'

export interface Account {
  readonly provider: Provider
  readonly idToken: string | undefined
  /** When the access token arrived, by `Date.now()`, which unlike `performance.now()` advances during system sleep. */
  readonly receivedMs: number
  readonly lifetimeMs: number
  /** Whether the account has a refresh token. After a tab is duplicated, only the original holds it. */
  readonly isRenewable: boolean
}

const CHECK_MS = 1_000
/** Backoff after a failed token refresh. */
const RETRY_MS = 5_000
/** Margin before a token's nominal expiry, for rounding to seconds and network delay. */
const EARLY_END_MS = 2_000
/** Assumed token lifetime if the provider sends no `expires_in`. */
const DEFAULT_LIFETIME_S = 300

const stored = new TabStore<Account>('account')
const betweenLoads = new TabStore<string>('refresh-token')

let refreshToken: string | undefined
let renewal: Promise<ProviderError | undefined> | undefined
let failedMs = Number.NEGATIVE_INFINITY
/** True if a rejected token was refreshed and the node has accepted no call since. Prevents a refresh loop. */
let isRenewalUnconfirmed = false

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

/** Starts refreshing the token in the background. Call it once, at page load. */
export function startRenewals(): void {
  refreshToken = betweenLoads.take()
  addEventListener('pagehide', () => {
    // A refresh in flight may already have spent the refresh token.
    if (renewal === undefined) betweenLoads.write(refreshToken)
    refreshToken = undefined
  })
  addEventListener('pageshow', ({ persisted }) => {
    if (persisted) refreshToken = betweenLoads.take()
  })
  // Poll, because one long timer would fire late after system sleep.
  setInterval(() => {
    if (refreshToken !== undefined && isDue() && performance.now() - failedMs >= RETRY_MS) void renew()
  }, CHECK_MS)
}

/** Whether this tab has an account without its refresh token, as after it was duplicated or the browser unloaded it. */
export function lacksRefreshToken(): boolean {
  return refreshToken === undefined && account()?.isRenewable === true
}

/** Stops refreshing. The current access token stays in use until it expires. */
export function stopRenewals(): void {
  const current = account()
  refreshToken = undefined
  if (current !== undefined) stored.write({ ...current, isRenewable: false })
}

/** Whether the account's access token has expired and cannot be refreshed. */
export function hasEnded({ receivedMs, lifetimeMs }: Account): boolean {
  return refreshToken === undefined && Date.now() - receivedMs >= lifetimeMs - EARLY_END_MS
}

export function noteAccepted(): void {
  isRenewalUnconfirmed = false
}

/**
 * Refreshes a token that the node has rejected, as after system sleep or a key rotation.
 *
 * @returns whether there is another token to try
 * @throws ProviderError if a due refresh fails transiently
 */
export async function replaceRefused(refused: string): Promise<boolean> {
  if (token() === refused && refreshToken !== undefined && !isRenewalUnconfirmed) {
    const failure = await renew()
    if (failure === undefined) isRenewalUnconfirmed = true
    else if (!failure.isFinal && isDue()) throw failure
  }
  return account() !== undefined && token() !== refused
}

/** A refresh is due after half the token's lifetime, or if the clock was set back. */
function isDue(): boolean {
  const current = account()
  if (current === undefined) return false
  const ageMs = Date.now() - current.receivedMs
  return ageMs < 0 || ageMs >= current.lifetimeMs / 2
}

/**
 * Starts a token refresh, or joins the one in flight.
 * @returns its error, if it failed
 */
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
    // The user may have signed out meanwhile. Tokens that the response omits stay valid.
    if (refreshToken === used)
      keepAccount(provider, { refresh_token: used, ...(idToken !== undefined && { id_token: idToken }), ...tokens })
    return undefined
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error
    failedMs = performance.now()
    if (error.isFinal && refreshToken === used) stopRenewals()
    return error
  }
}

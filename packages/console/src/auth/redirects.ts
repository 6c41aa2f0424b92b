/**
 * Redirects to the OpenID provider for sign-in and sign-out, and handles the return. A redirect needs a click, or a
 * stored flag that is cleared first, so no failure can cause a redirect loop.
 */
import { account, forgetTokens, keepAccount, lacksRefreshToken, stopRenewals } from './account.ts'
import {
  authorization,
  discover,
  endSessionUrl,
  hostOf,
  type Prompt,
  type Provider,
  ProviderError,
  type ProviderSettings,
  redeem,
  revoke,
  type Secrets,
} from './provider.ts'
import { TabStore } from './tab-store.ts'

interface SignInVisit {
  readonly provider: Provider
  readonly secrets: Secrets
  readonly prompt: Prompt | undefined
  /** The URL fragment to restore after sign-in. */
  readonly place: string
}

interface SignOutVisit {
  readonly place: string
  readonly notice: Notice
  /** The provider with which to sign in again after the sign-out, if any. */
  readonly next: ProviderSettings | undefined
}

/** An error message for the sign-in page, or undefined on success. */
export type Notice = string | undefined

const signingIn = new TabStore<SignInVisit>('sign-in')
const signingOut = new TabStore<SignOutVisit>('sign-out')

/** Redirects to the provider's sign-in page. */
export function signIn(settings: ProviderSettings, prompt?: Prompt): Promise<Notice> {
  return noticeOf(async () => {
    if (crypto.subtle === undefined)
      return `Browsers allow this sign-in only on pages with https:// or at localhost, and this is ${location.origin}. Open the console with TLS, or use a token.`
    const provider = await discover(settings)
    const { url, secrets } = await authorization(provider, prompt)
    signingIn.write({ provider, secrets, prompt, place: location.hash })
    if (prompt === 'none') {
      // The user has signed out meanwhile.
      if (!lacksRefreshToken()) return undefined
      stopRenewals()
      location.replace(url)
    } else location.assign(url)
    return undefined
  })
}

/**
 * Discards the tokens immediately. For an OpenID account, then revokes the refresh token and ends the provider's
 * session.
 *
 * @param next provider with which to sign in afterwards, as another user
 */
export async function signOut(next?: ProviderSettings): Promise<Notice> {
  const last = account()
  const refreshToken = forgetTokens()
  if (last === undefined) return undefined
  const incomplete = (cause: Notice): Notice =>
    cause && `This tab is signed out, but your session at ${hostOf(last.provider)} may go on. ${cause}`
  const notice = incomplete(
    await noticeOf(async () => {
      if (refreshToken !== undefined) await revoke(last.provider, refreshToken)
      return undefined
    }),
  )
  try {
    // Repeat discovery, so that the user is not redirected to a provider that is down.
    const url = endSessionUrl(await discover(last.provider), last.idToken)
    if (url === undefined) return next === undefined ? notice : await signIn(next, 'login')
    signingOut.write({ place: location.hash, notice, next })
    location.assign(url)
    return notice
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error
    return incomplete(error.message)
  }
}

/** Completes a pending sign-in or sign-out redirect. Call it at page load, before the first request. */
export async function resume(): Promise<Notice> {
  const query = new URLSearchParams(location.search)
  const signedOut = signingOut.take()
  if (query.has('code') || query.has('error')) return completeSignIn(query)
  if (signedOut !== undefined) {
    showPlace(location.hash || signedOut.place)
    return signedOut.next === undefined ? signedOut.notice : signIn(signedOut.next, 'login')
  }
  // Sign in silently in the background: the current access token works even if the provider is down.
  if (lacksRefreshToken()) void signIn(account()!.provider, 'none')
  return undefined
}

async function completeSignIn(answer: URLSearchParams): Promise<Notice> {
  const visit = signingIn.take()
  showPlace(visit?.place ?? '')
  if (visit === undefined) return 'This sign-in was not begun in this tab, or is over. Sign in again.'
  const { provider, secrets, prompt } = visit
  // The silent sign-in needs user interaction, which can wait until the access token expires.
  if (prompt === 'none' && answer.has('error')) return undefined
  return noticeOf(async () => {
    keepAccount(provider, await redeem(provider, answer, secrets))
    return undefined
  })
}

/** Restores a URL fragment, and removes the provider's response from the address bar and history. */
function showPlace(place: string): void {
  history.replaceState(null, '', `${location.origin}${location.pathname}${place}`)
}

async function noticeOf(act: () => Promise<Notice>): Promise<Notice> {
  try {
    return await act()
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error
    return error.message
  }
}

/**
 * The visits at the provider, for signing in and out, and the return from them. The page leaves only after a click, or once
 * for a mark that it removes first, so no failure can send it round in a loop.
 */
import { account, forgetTokens, giveUpRenewals, keepAccount, lacksRefreshToken } from './account.ts'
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
  /** The fragment of the page that the user asked for. */
  readonly place: string
}

interface SignOutVisit {
  readonly place: string
  readonly notice: Notice
  /** Where to sign in next. */
  readonly next: ProviderSettings | undefined
}

/** What has gone wrong, for the sign-in page. Undefined: nothing has. */
export type Notice = string | undefined

const signingIn = new TabStore<SignInVisit>('sign-in')
const signingOut = new TabStore<SignOutVisit>('sign-out')

/** Leaves for the provider's page. */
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
      giveUpRenewals()
      location.replace(url)
    } else location.assign(url)
    return undefined
  })
}

/**
 * Forgets the tokens at once. For an account, it then revokes the refresh token and ends the session at the provider.
 *
 * @param next where to sign in afterwards, as somebody else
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
    // Asked again, so that the user is not sent to a provider that is away.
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

/** To be called when the page is loaded, before its first call: completes the visit from which it returns. */
export async function resume(): Promise<Notice> {
  const query = new URLSearchParams(location.search)
  const signedOut = signingOut.take()
  if (query.has('code') || query.has('error')) return completeSignIn(query)
  if (signedOut !== undefined) {
    showPlace(location.hash || signedOut.place)
    return signedOut.next === undefined ? signedOut.notice : signIn(signedOut.next, 'login')
  }
  // Not awaited, and without a notice: the page works with the access token that it has, also while the provider is away.
  if (lacksRefreshToken()) void signIn(account()!.provider, 'none')
  return undefined
}

async function completeSignIn(answer: URLSearchParams): Promise<Notice> {
  const visit = signingIn.take()
  showPlace(visit?.place ?? '')
  if (visit === undefined) return 'This sign-in was not begun in this tab, or is over. Sign in again.'
  const { provider, secrets, prompt } = visit
  // The provider needs the user. That can wait until the access token has ended.
  if (prompt === 'none' && answer.has('error')) return undefined
  return noticeOf(async () => {
    keepAccount(provider, await redeem(provider, answer, secrets))
    return undefined
  })
}

/** Also takes the provider's answer out of the address bar and the tab's history. */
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

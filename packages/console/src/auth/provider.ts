/** The requests to the provider of accounts. This module keeps nothing, and its errors never hold a token or a code. */
import * as oauth from 'oauth4webapi'

/** The answer of `GET /v1/sign-in`. */
export interface ProviderSettings {
  readonly issuer: string
  readonly clientId: string
  readonly scopes: readonly string[]
  /** Further parameters of a login. */
  readonly parameters?: Readonly<Record<string, string>>
  /** Tokens for one of these count at the cluster. */
  readonly audience: readonly string[]
}

export interface Provider extends ProviderSettings {
  readonly metadata: oauth.AuthorizationServer
}

/** What the answer to one visit at the provider is checked with. */
export interface Secrets {
  readonly state: string
  readonly verifier: string
  /** Absent without the scope `openid`, since there is no ID token then. */
  readonly nonce?: string
}

export type Tokens = oauth.TokenEndpointResponse

/** `none`: the provider shows no page. `login`: it asks who is there, even if it knows. */
export type Prompt = 'none' | 'login'

export class ProviderError extends Error {
  /** The provider has refused, so the same request will fail again. */
  readonly isFinal: boolean

  constructor(message: string, isFinal = false) {
    super(message)
    this.name = 'ProviderError'
    this.isFinal = isFinal
  }
}

const TIMEOUT_MS = 15_000

export function hostOf({ issuer }: ProviderSettings): string {
  return new URL(issuer).host
}

/** @throws ProviderError, as all requests of this module do */
export function discover(settings: ProviderSettings): Promise<Provider> {
  const issuer = new URL(settings.issuer)
  return ask(settings, async options => {
    const metadata = await oauth.processDiscoveryResponse(issuer, await oauth.discoveryRequest(issuer, options))
    return { ...settings, metadata }
  })
}

/** Where the user signs in. Needs `crypto.subtle`. */
export function authorization(provider: Provider, prompt?: Prompt): Promise<{ url: URL; secrets: Secrets }> {
  const { metadata, clientId, scopes, parameters } = provider
  return ask(provider, async () => {
    const state = oauth.generateRandomState()
    const verifier = oauth.generateRandomCodeVerifier()
    const nonce = scopes.includes('openid') ? { nonce: oauth.generateRandomNonce() } : {}
    const url = pageAt(provider, metadata.authorization_endpoint, {
      ...parameters,
      response_type: 'code',
      client_id: clientId,
      redirect_uri: consoleUrl(),
      scope: scopes.join(' '),
      state,
      code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
      ...nonce,
      prompt: prompt ?? parameters?.prompt,
    })
    return { url, secrets: { state, verifier, ...nonce } }
  })
}

/** Checks `state` and `iss` of the answer, trades its code for tokens, and checks the nonce of the ID token. */
export function redeem(provider: Provider, answer: URLSearchParams, secrets: Secrets): Promise<Tokens> {
  const { metadata } = provider
  const { state, verifier, nonce = oauth.expectNoNonce } = secrets
  const client = clientOf(provider)
  return ask(provider, async options => {
    const checked = oauth.validateAuthResponse(metadata, client, answer, state)
    const response = await oauth.authorizationCodeGrantRequest(
      metadata,
      client,
      oauth.None(),
      checked,
      consoleUrl(),
      verifier,
      withResource(provider, options),
    )
    const tokens = await oauth.processAuthorizationCodeResponse(metadata, client, response, { expectedNonce: nonce })
    return withoutUsableIdToken(provider, tokens)
  })
}

export function refresh(provider: Provider, refreshToken: string): Promise<Tokens> {
  const { metadata } = provider
  const client = clientOf(provider)
  return ask(provider, async options => {
    const response = await oauth.refreshTokenGrantRequest(
      metadata,
      client,
      oauth.None(),
      refreshToken,
      withResource(provider, options),
    )
    return withoutUsableIdToken(provider, await oauth.processRefreshTokenResponse(metadata, client, response))
  })
}

/** RFC 8707 repeats `resource` in requests for tokens. */
function withResource({ parameters }: Provider, options: RequestOptions): oauth.TokenEndpointRequestOptions {
  const resource = parameters?.resource
  return resource === undefined ? options : { ...options, additionalParameters: { resource } }
}

/** Signing out puts the ID token into a URL, and so into histories and logs. One that may count at the cluster is not kept. */
function withoutUsableIdToken({ audience }: Provider, tokens: Tokens): Tokens {
  const { aud = [] } = oauth.getValidatedIdTokenClaims(tokens) ?? {}
  const { id_token: _, ...others } = tokens
  return [aud].flat().some(one => audience.includes(one)) ? others : tokens
}

/** Does nothing at a provider that cannot revoke tokens. */
export async function revoke(provider: Provider, refreshToken: string): Promise<void> {
  const { metadata } = provider
  if (metadata.revocation_endpoint === undefined) return
  await ask(provider, async options => {
    const response = await oauth.revocationRequest(metadata, clientOf(provider), oauth.None(), refreshToken, options)
    await oauth.processRevocationResponse(response)
  })
}

/** Where the provider ends its own session with the user. Undefined: it has no such page. */
export function endSessionUrl(provider: Provider, idToken: string | undefined): URL | undefined {
  const { end_session_endpoint: endpoint } = provider.metadata
  if (endpoint === undefined) return undefined
  return pageAt(provider, endpoint, {
    client_id: provider.clientId,
    id_token_hint: idToken,
    post_logout_redirect_uri: consoleUrl(),
  })
}

/** With the path of a proxy. */
function consoleUrl(): string {
  return `${location.origin}${location.pathname}`
}

function pageAt(
  provider: Provider,
  endpoint: string | undefined,
  query: Readonly<Record<string, string | undefined>>,
): URL {
  const url = URL.parse(endpoint ?? '')
  if (url === null || !['https:', new URL(provider.issuer).protocol].includes(url.protocol))
    throw new ProviderError(`${hostOf(provider)} names no https address for signing in or out.`, true)
  for (const [name, value] of Object.entries(query)) if (value) url.searchParams.set(name, value)
  return url
}

function clientOf({ clientId }: Provider): oauth.Client {
  // An ID token comes straight from the provider and grants nothing here, so a wrong clock of the browser must not refuse it.
  return { client_id: clientId, [oauth.clockTolerance]: Number.MAX_SAFE_INTEGER }
}

type RequestOptions = oauth.HttpRequestOptions<string, URLSearchParams | undefined>

async function ask<T>(settings: ProviderSettings, request: (options: RequestOptions) => Promise<T>): Promise<T> {
  const host = hostOf(settings)
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  const reach = async (url: string, init: object): Promise<Response> => {
    try {
      return await fetch(url, init)
    } catch {
      if (signal.aborted) throw new ProviderError(`${host} did not answer within ${TIMEOUT_MS / 1_000} s.`)
      // Browsers do not tell a page which of the two it is.
      throw new ProviderError(
        `${host} cannot be reached, or does not let this page call it. If it is running, add ${location.origin} to the Web origins (CORS) of its client ${settings.clientId}.`,
      )
    }
  }
  // Nodes accept such an issuer only on loopback or with `plaintext`.
  const isPlain = settings.issuer.startsWith('http:')
  try {
    return await request({ signal, [oauth.customFetch]: reach, [oauth.allowInsecureRequests]: isPlain })
  } catch (error) {
    throw explained(error, host)
  }
}

function explained(error: unknown, host: string): ProviderError {
  if (error instanceof ProviderError) return error
  if (error instanceof oauth.AuthorizationResponseError || error instanceof oauth.ResponseBodyError) {
    const reason = error.error_description ? `${error.error_description} (${error.error})` : error.error
    const isBusy = error instanceof oauth.ResponseBodyError && error.status === 429
    return new ProviderError(`${host} has refused: ${reason}.`, !isBusy)
  }
  const { message, cause } = error instanceof Error ? error : new Error(String(error))
  if (cause instanceof Response && !cause.ok) return new ProviderError(`${host} answers with HTTP ${cause.status}.`)
  return new ProviderError(`The answer of ${host} is not valid: ${message}.`)
}

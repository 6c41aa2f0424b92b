/** Stateless requests to the OpenID provider. Their errors never contain a token or an authorization code. */
import * as oauth from 'oauth4webapi'

/** The response of `GET /v1/sign-in`. */
export interface ProviderSettings {
  readonly issuer: string
  readonly clientId: string
  readonly scopes: readonly string[]
  /** Additional parameters of the authorization request. */
  readonly parameters?: Readonly<Record<string, string>>
  /** Token audiences that the cluster accepts. */
  readonly audience: readonly string[]
}

export interface Provider extends ProviderSettings {
  readonly metadata: oauth.AuthorizationServer
}

/** The secrets that validate the response to one authorization request. */
export interface Secrets {
  readonly state: string
  readonly verifier: string
  /** The OpenID nonce. Absent without the scope `openid`, since there is no ID token then. */
  readonly nonce?: string
}

export type Tokens = oauth.TokenEndpointResponse

/** The OpenID `prompt` parameter: `none` signs in silently, and `login` forces reauthentication. */
export type Prompt = 'none' | 'login'

export class ProviderError extends Error {
  /** True if the provider refused the request, so that a retry would fail too. */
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

/** Builds the provider's authorization URL and its secrets. Needs `crypto.subtle`. */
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

/**
 * Validates `state` and `iss` of the authorization response, exchanges its code for tokens, and checks the ID token's
 * nonce.
 */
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

/**
 * Drops an ID token that the cluster would accept, because signing out puts it in a URL, and so in histories and logs.
 */
function withoutUsableIdToken({ audience }: Provider, tokens: Tokens): Tokens {
  const { aud = [] } = oauth.getValidatedIdTokenClaims(tokens) ?? {}
  const { id_token: _, ...others } = tokens
  return [aud].flat().some(one => audience.includes(one)) ? others : tokens
}

/** Revokes a refresh token, if the provider supports revocation. */
export async function revoke(provider: Provider, refreshToken: string): Promise<void> {
  const { metadata } = provider
  if (metadata.revocation_endpoint === undefined) return
  await ask(provider, async options => {
    const response = await oauth.revocationRequest(metadata, clientOf(provider), oauth.None(), refreshToken, options)
    await oauth.processRevocationResponse(response)
  })
}

/** Returns the provider's logout URL, or undefined if it has none. */
export function endSessionUrl(provider: Provider, idToken: string | undefined): URL | undefined {
  const { end_session_endpoint: endpoint } = provider.metadata
  if (endpoint === undefined) return undefined
  return pageAt(provider, endpoint, {
    client_id: provider.clientId,
    id_token_hint: idToken,
    post_logout_redirect_uri: consoleUrl(),
  })
}

/** The console's base URL, including any path prefix of a proxy. */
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
  // The ID token comes directly from the provider and grants nothing here, so ignore the browser's clock skew.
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
      // Browsers do not distinguish a network failure from a CORS failure.
      throw new ProviderError(
        `${host} cannot be reached, or does not let this page call it. If it is running, add ${location.origin} to the Web origins (CORS) of its client ${settings.clientId}.`,
      )
    }
  }
  // Nodes accept an http:// issuer only on loopback or with `plaintext`.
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

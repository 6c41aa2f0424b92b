/** The OpenID provider client, built on oauth4webapi: discovery, token requests and readable errors. */
import { wallMs } from '@millrace/record/real-timers'
import * as oauth from 'oauth4webapi'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { printable } from '../terminal/printable.ts'
import type { Provider, ProviderTrust, Tokens } from './login-file.ts'
import { type Cancellation, callProvider, type ProviderRequest } from './provider-http.ts'
import { tokenTimes } from './token-times.ts'

/** An OAuth error response from the provider. */
export class ProviderRefusal extends CliError {
  /** The OAuth error code, such as `invalid_grant`. */
  readonly reason: string

  constructor(what: string, reason: string, description: string | undefined) {
    super(printable(`the provider refuses ${what}: ${description ? `${description} (${reason})` : reason}`))
    this.reason = reason
  }
}

export interface RequestOptions {
  readonly [oauth.allowInsecureRequests]: true
  readonly [oauth.customFetch]: (url: string, request: ProviderRequest) => Promise<Response>
}

export class ProviderClient {
  readonly provider: Provider
  readonly server: oauth.AuthorizationServer
  readonly client: oauth.Client
  readonly options: RequestOptions

  /** @param server provider metadata; defaults to the endpoints in the stored login */
  constructor(
    provider: Provider,
    cancellation: Cancellation = {},
    server: oauth.AuthorizationServer = serverOf(provider),
  ) {
    this.provider = provider
    this.server = server
    this.client = { client_id: provider.clientId }
    this.options = requestOptions(provider, cancellation)
  }

  static async discover(
    { issuer, clientId, resource }: Pick<Provider, 'issuer' | 'clientId' | 'resource'>,
    trust: ProviderTrust,
    signal: AbortSignal,
  ): Promise<ProviderClient> {
    const server = await explained(`to describe ${issuer}`, async () => {
      const response = await oauth.discoveryRequest(new URL(issuer), requestOptions(trust, { signal }))
      return await oauth.processDiscoveryResponse(new URL(issuer), response)
    })
    const { token_endpoint: tokenUrl, revocation_endpoint: revocationUrl } = server
    if (tokenUrl === undefined)
      throw new CliError(`the provider ${issuer} lets nobody log in: it has no token_endpoint`)
    return new ProviderClient({ ...trust, issuer, clientId, tokenUrl, revocationUrl, resource }, { signal }, server)
  }

  /**
   * Returns the options of a token request.
   * @param parameters additional parameters of the grant
   */
  tokenOptions(parameters: Readonly<Record<string, string>> = {}): oauth.TokenEndpointRequestOptions {
    const { resource } = this.provider
    return { ...this.options, additionalParameters: { ...parameters, ...(resource !== undefined && { resource }) } }
  }

  /**
   * Sends a token request, and parses the response.
   *
   * @param what describes the request in error messages
   * @throws ProviderRefusal, ProviderUnavailable, CliError
   */
  tokens(what: string, request: () => Promise<Response>): Promise<Tokens> {
    return explained(what, async () => {
      const askedMs = wallMs()
      const response = await withoutIdToken(await request())
      const answer = await oauth.processGenericTokenEndpointResponse(this.server, this.client, response)
      const { access_token: accessToken, refresh_token: refreshToken, expires_in: expiresInS } = answer
      return { accessToken, refreshToken, ...tokenTimes(accessToken, expiresInS, askedMs) }
    })
  }

  async refresh(refreshToken: string): Promise<Tokens> {
    const tokens = await this.tokens('to renew the login', () =>
      oauth.refreshTokenGrantRequest(this.server, this.client, oauth.None(), refreshToken, this.tokenOptions()),
    )
    return { ...tokens, refreshToken: tokens.refreshToken ?? refreshToken }
  }

  /** Revokes the refresh token, or the access token if there is no refresh token. */
  revoke({ accessToken, refreshToken }: Tokens): Promise<void> {
    const additionalParameters = { token_type_hint: refreshToken === undefined ? 'access_token' : 'refresh_token' }
    const options = { ...this.options, additionalParameters }
    return explained('to revoke the login', async () => {
      const token = refreshToken ?? accessToken
      const response = await oauth.revocationRequest(this.server, this.client, oauth.None(), token, options)
      await oauth.processRevocationResponse(response)
    })
  }
}

/** Generates a PKCE pair: the challenge for the authorization request, and the verifier for the token request. */
export async function newProofKey(): Promise<{
  readonly challenge: Readonly<Record<string, string>>
  readonly verifier: string
}> {
  const verifier = oauth.generateRandomCodeVerifier()
  const challenge = await oauth.calculatePKCECodeChallenge(verifier)
  return { challenge: { code_challenge: challenge, code_challenge_method: 'S256' }, verifier }
}

/** Converts oauth4webapi errors into readable ones. Drops their causes, which may contain tokens. */
export async function explained<T>(what: string, exchange: () => Promise<T> | T): Promise<T> {
  try {
    return await exchange()
  } catch (error) {
    if (error instanceof oauth.ResponseBodyError || error instanceof oauth.AuthorizationResponseError)
      throw new ProviderRefusal(what, error.error, error.error_description)
    if (!(error instanceof oauth.OperationProcessingError || error instanceof oauth.UnsupportedOperationError))
      throw error
    const status = error.cause instanceof Response ? ` (status ${error.cause.status})` : ''
    throw new CliError(
      `the provider was asked ${what}, and its answer cannot be used: ${describeError(error)}${status}`,
    )
  }
}

function serverOf({ issuer, tokenUrl, revocationUrl }: Provider): oauth.AuthorizationServer {
  return {
    issuer,
    token_endpoint: tokenUrl,
    ...(revocationUrl !== undefined && { revocation_endpoint: revocationUrl }),
  }
}

function requestOptions(trust: ProviderTrust, cancellation: Cancellation): RequestOptions {
  return {
    // `callProvider` decides where http:// is allowed.
    [oauth.allowInsecureRequests]: true,
    [oauth.customFetch]: (url, request) => callProvider(url, request, trust, cancellation),
  }
}

/**
 * Strips the unused ID token from a response. oauth4webapi would validate it against the local clock, and on clock skew
 * discard the response with its irreplaceable refresh token.
 */
async function withoutIdToken(response: Response): Promise<Response> {
  if (response.status !== 200) return response
  // Leave a body that is not JSON for oauth4webapi to report.
  const [body] = await Promise.allSettled([response.clone().json() as Promise<object>])
  return body.status === 'fulfilled' ? Response.json({ ...body.value, id_token: undefined }) : response
}

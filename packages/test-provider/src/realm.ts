/** What all endpoints of a provider share: its settings, users, clients, keys and clock. */
import { randomUUID } from 'node:crypto'
import { type Claims, signJwt } from './jwt.ts'
import { KeySet, type SigningKey } from './keys.ts'
import { OAuthError, type Parameters } from './messages.ts'

/** A registered client. */
export interface Client {
  /** Makes the client confidential: it must authenticate, and may use client credentials. */
  readonly secret?: string
  /** Claims of the tokens that it gets for client credentials. `sub` is its id by default. */
  readonly claims?: Claims
  /** Compared exactly. One on `http://127.0.0.1` or `http://[::1]` that has no port matches any port. */
  readonly redirectUris?: readonly string[]
  /** Origins of pages that may read the provider's answers (CORS). */
  readonly origins?: readonly string[]
}

/** What a test may choose at the start, and change at any time in `provider.settings`. */
export interface ProviderSettings {
  /** `aud` of access tokens. Default: `millrace`. */
  audience: string | readonly string[]
  /** Claims by user name, which is the default of `sub` and `preferred_username`. Default: `ada`, without more claims. */
  users: Record<string, Claims>
  /** By client id. Default: the public client `millrace`, with `http://127.0.0.1/callback`. */
  clients: Record<string, Client>
  /** What a browser meets: a user is signed in at once, a form, or a refusal. Default: the first of `users` at once. */
  signIn: { readonly user: string } | 'form' | 'deny'
  /** Lifetime of access tokens and ID tokens. Default: 300. */
  lifetimeSeconds: number
  /** Whether users get refresh tokens. Default: true. */
  refreshTokens: boolean
  /** How long a device must wait between polls. Default: 1. */
  deviceIntervalSeconds: number
  /** How long a device code counts. Default: 600. */
  deviceLifetimeSeconds: number
  /** How far the provider's clock is ahead; negative if it is behind. Default: 0. */
  clockOffsetMs: number
  /** Overrides members of the discovery document; `undefined` removes one. */
  discovery: Claims
  /** A bearer token without which the keys are refused, as in Kubernetes. Default: none. */
  keysBearer: string | undefined
}

/** How a token differs from an ordinary one. */
export interface TokenOptions {
  /** Default: that of the settings. A negative one makes a token that was issued an hour before it expired. */
  readonly lifetimeSeconds?: number
  /** Default: the newest published key. `newKey()` makes one that is not published. */
  readonly key?: SigningKey
  /** Default: that of the key. `none` leaves the signature out; HS* takes the public key, as PEM, for the secret. */
  readonly alg?: string
  /** Overrides members of the header; `undefined` removes one. */
  readonly header?: Claims
}

/** The given settings, with the defaults of all others. */
export function withDefaults(given: Partial<ProviderSettings>): ProviderSettings {
  return {
    audience: 'millrace',
    users: { ada: {} },
    clients: { millrace: { redirectUris: ['http://127.0.0.1/callback'] } },
    signIn: { user: Object.keys(given.users ?? {})[0] ?? 'ada' },
    lifetimeSeconds: 300,
    refreshTokens: true,
    deviceIntervalSeconds: 1,
    deviceLifetimeSeconds: 600,
    clockOffsetMs: 0,
    discovery: {},
    keysBearer: undefined,
    ...given,
  }
}

export class Realm {
  readonly issuer: string
  readonly settings: ProviderSettings
  readonly keys: KeySet

  constructor(issuer: string, settings: ProviderSettings, firstKey: SigningKey) {
    this.issuer = issuer
    this.settings = settings
    this.keys = new KeySet(firstKey)
  }

  nowMs(): number {
    return Date.now() + this.settings.clockOffsetMs
  }

  /** Signs a token; `claims` override the standard ones. */
  token(claims: Claims, options: TokenOptions = {}): string {
    const {
      lifetimeSeconds = this.settings.lifetimeSeconds,
      key = this.keys.current,
      alg = key.alg,
      header = {},
    } = options
    const now = Math.floor(this.nowMs() / 1000)
    const exp = now + lifetimeSeconds
    const iat = lifetimeSeconds < 0 ? exp - 3600 : now
    const standard = { iss: this.issuer, aud: this.settings.audience, iat, nbf: iat, exp, jti: randomUUID() }
    return signJwt({ ...standard, ...claims }, key, alg, header)
  }

  /** Throws `invalid_grant` for a user who does not exist, or no longer. */
  claimsOf(user: string): Claims {
    const claims = this.settings.users[user]
    if (claims === undefined) throw new OAuthError('invalid_grant', 'the user is unknown')
    return { sub: user, preferred_username: user, ...claims }
  }

  client(clientId: string): Client {
    const client = this.settings.clients[clientId]
    if (client === undefined) throw new OAuthError('invalid_client', 'the client is unknown', 401)
    return client
  }

  /** The id of the client that sent a request. A confidential one has proven it (RFC 6749, section 2.3.1). */
  authenticate(form: Parameters, authorization: string | undefined): string {
    if (authorization !== undefined && form.optional('client_secret') !== undefined)
      throw new OAuthError('invalid_request', 'the client authenticates in two ways')
    const [clientId = '', secret] =
      authorization === undefined
        ? [form.required('client_id'), form.optional('client_secret')]
        : basicCredentials(authorization)
    if (this.client(clientId).secret !== secret) throw new OAuthError('invalid_client', 'the secret is wrong', 401)
    return clientId
  }

  /** Throws unless the client has registered `uri` (RFC 6749, section 3.1.2; RFC 8252, section 7.3). */
  checkRedirectUri(clientId: string, uri: string): void {
    const withoutPort = uri.replace(/^(http:\/\/(?:127\.0\.0\.1|\[::1\])):\d+(?=\/)/, '$1')
    if (!this.client(clientId).redirectUris?.some(registered => registered === uri || registered === withoutPort))
      throw new OAuthError('invalid_request', `the redirect URI ${uri} is not registered`)
  }
}

function basicCredentials(authorization: string): string[] {
  const encoded = /^Basic (\S+)$/i.exec(authorization)?.[1]
  const parts = /^([^:]*):(.*)$/.exec(Buffer.from(encoded ?? '', 'base64').toString())
  if (parts === null) throw new OAuthError('invalid_client', 'the header Authorization has no Basic credentials', 401)
  return parts.slice(1).map(part => decodeURIComponent(part.replaceAll('+', ' ')))
}

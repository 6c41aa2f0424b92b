/** The endpoints of a provider: their paths, and what each answers. */
import { CodeFlow } from './code-flow.ts'
import { DeviceFlow } from './device-flow.ts'
import { type Answer, json, OAuthError, type Parameters } from './messages.ts'
import type { Realm } from './realm.ts'
import { Sessions } from './sessions.ts'

export type Endpoint = 'discovery' | 'keys' | 'authorize' | 'token' | 'device' | 'verify' | 'revoke' | 'logout'

/** Paths are below the issuer. */
export const ROUTES: Readonly<Record<Endpoint, { readonly path: string; readonly methods: readonly string[] }>> = {
  discovery: { path: '/.well-known/openid-configuration', methods: ['GET'] },
  keys: { path: '/keys', methods: ['GET'] },
  authorize: { path: '/authorize', methods: ['GET', 'POST'] },
  token: { path: '/token', methods: ['POST'] },
  device: { path: '/device', methods: ['POST'] },
  verify: { path: '/verify', methods: ['GET', 'POST'] },
  revoke: { path: '/revoke', methods: ['POST'] },
  logout: { path: '/logout', methods: ['GET'] },
}

const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code'

/** What a request carries. */
export interface EndpointRequest {
  readonly query: Parameters
  readonly form: Parameters
  readonly authorization: string | undefined
}

export class Endpoints {
  readonly sessions: Sessions
  readonly devices: DeviceFlow
  readonly #codes: CodeFlow
  readonly #realm: Realm

  constructor(realm: Realm) {
    this.#realm = realm
    this.sessions = new Sessions(realm)
    this.devices = new DeviceFlow(realm, this.sessions)
    this.#codes = new CodeFlow(realm, this.sessions)
  }

  urlOf(endpoint: Endpoint): string {
    return this.#realm.issuer.replace(/\/$/, '') + ROUTES[endpoint].path
  }

  /** Throws an `OAuthError` for a request that is refused. */
  answer(endpoint: Endpoint, { query, form, authorization }: EndpointRequest): Answer {
    switch (endpoint) {
      case 'discovery':
        return this.#discovery()
      case 'keys':
        return this.#keys(authorization)
      case 'authorize':
        return this.#codes.authorize(query, form)
      case 'token':
        return this.#token(this.#realm.authenticate(form, authorization), form)
      case 'device':
        return this.devices.begin(this.#realm.authenticate(form, authorization), form, this.urlOf('verify'))
      case 'verify':
        return this.devices.verify(query, form)
      case 'revoke':
        return this.sessions.revoke(this.#realm.authenticate(form, authorization), form)
      case 'logout':
        return this.sessions.logout(query)
    }
  }

  #discovery(): Answer {
    return json({
      issuer: this.#realm.issuer,
      jwks_uri: this.urlOf('keys'),
      authorization_endpoint: this.urlOf('authorize'),
      token_endpoint: this.urlOf('token'),
      device_authorization_endpoint: this.urlOf('device'),
      revocation_endpoint: this.urlOf('revoke'),
      end_session_endpoint: this.urlOf('logout'),
      response_types_supported: ['code'],
      response_modes_supported: ['query'],
      grant_types_supported: ['authorization_code', 'refresh_token', 'client_credentials', DEVICE_GRANT],
      subject_types_supported: ['public'],
      id_token_signing_alg_values_supported: [...new Set(this.#realm.keys.published.map(key => key.alg))],
      token_endpoint_auth_methods_supported: ['none', 'client_secret_basic', 'client_secret_post'],
      code_challenge_methods_supported: ['S256'],
      authorization_response_iss_parameter_supported: true,
      ...this.#realm.settings.discovery,
    })
  }

  #keys(authorization: string | undefined): Answer {
    const { keysBearer } = this.#realm.settings
    if (keysBearer !== undefined && authorization !== `Bearer ${keysBearer}`)
      throw new OAuthError('invalid_token', 'the keys need a bearer token', 401)
    return json({ keys: this.#realm.keys.published.map(key => key.jwk) })
  }

  #token(clientId: string, form: Parameters): Answer {
    switch (form.required('grant_type')) {
      case 'authorization_code':
        return this.#codes.exchange(clientId, form)
      case 'refresh_token':
        return this.sessions.refresh(clientId, form)
      case DEVICE_GRANT:
        return this.devices.poll(clientId, form)
      case 'client_credentials':
        return this.#clientToken(clientId, form.optional('scope'))
      default:
        throw new OAuthError('unsupported_grant_type', 'grant_type is unknown')
    }
  }

  #clientToken(clientId: string, scope: string | undefined): Answer {
    const { secret, claims } = this.#realm.client(clientId)
    if (secret === undefined) throw new OAuthError('unauthorized_client', 'a public client has no credentials')
    return json({
      access_token: this.#realm.token({ sub: clientId, azp: clientId, scope, ...claims }),
      token_type: 'Bearer',
      expires_in: this.#realm.settings.lifetimeSeconds,
      scope,
    })
  }
}

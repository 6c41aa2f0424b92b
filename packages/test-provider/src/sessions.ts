/** Sessions of users: their tokens, and how they are renewed and ended (RFC 6749, RFC 7009, RP-Initiated Logout). */
import { type Answer, json, OAuthError, type Parameters, page, randomCode, redirect } from './messages.ts'
import type { Realm } from './realm.ts'

/** What a user has granted to a client. */
export interface Session {
  readonly user: string
  readonly clientId: string
  readonly scope: string | undefined
}

export class Sessions {
  readonly #realm: Realm
  /** Sessions that have not ended, each with the only refresh token that still counts. */
  readonly #open = new Map<Session, string>()
  readonly #byRefreshToken = new Map<string, Session>()
  readonly #byIdToken = new Map<string, Session>()

  constructor(realm: Realm) {
    this.#realm = realm
  }

  /** How many sessions have begun and not ended. */
  get count(): number {
    return this.#open.size
  }

  /** Ends all sessions, as an administrator would: their refresh tokens are refused. */
  endAll(): void {
    this.#open.clear()
  }

  end(session: Session): void {
    this.#open.delete(session)
  }

  /** Begins or continues a session, and answers with its tokens. */
  issue(session: Session, nonce?: string): Answer {
    const { user, clientId, scope } = session
    const { lifetimeSeconds, refreshTokens } = this.#realm.settings
    const claims = this.#realm.claimsOf(user)
    const refreshToken = randomCode()
    this.#open.set(session, refreshToken)
    this.#byRefreshToken.set(refreshToken, session)
    // Only who the user is: a client that sends this in place of the access token matches no line about other claims.
    const { sub, preferred_username } = claims
    const idToken = scope?.split(' ').includes('openid')
      ? this.#realm.token({ sub, preferred_username, aud: clientId, nonce })
      : undefined
    if (idToken !== undefined) this.#byIdToken.set(idToken, session)
    return json({
      access_token: this.#realm.token({ azp: clientId, scope, ...claims }),
      token_type: 'Bearer',
      expires_in: lifetimeSeconds,
      refresh_token: refreshTokens ? refreshToken : undefined,
      id_token: idToken,
      scope,
    })
  }

  /** A refresh token counts once. Its second use ends the session, since it may have been stolen. */
  refresh(clientId: string, form: Parameters): Answer {
    const refreshToken = form.required('refresh_token')
    const session = this.#byRefreshToken.get(refreshToken)
    if (session?.clientId !== clientId) throw new OAuthError('invalid_grant', 'the refresh token is unknown')
    if (!this.#open.has(session)) throw new OAuthError('invalid_grant', 'the session has ended')
    if (this.#open.get(session) === refreshToken) return this.issue(session)
    this.end(session)
    throw new OAuthError('invalid_grant', 'the refresh token was used before')
  }

  /** Ends the session of a refresh token. An unknown token is no error. */
  revoke(clientId: string, form: Parameters): Answer {
    const session = this.#byRefreshToken.get(form.required('token'))
    if (session !== undefined) {
      if (session.clientId !== clientId) throw new OAuthError('invalid_grant', 'the token belongs to another client')
      this.end(session)
    }
    return { status: 200, headers: {}, body: '' }
  }

  /** Ends the session that `id_token_hint` names. The provider sets no cookie, so it knows no session without a hint. */
  logout(query: Parameters): Answer {
    const hint = query.optional('id_token_hint')
    const session = this.#byIdToken.get(hint ?? '')
    if (hint !== undefined && session === undefined) throw new OAuthError('invalid_request', 'id_token_hint is unknown')
    if (session !== undefined && (query.optional('client_id') ?? session.clientId) !== session.clientId)
      throw new OAuthError('invalid_request', 'id_token_hint belongs to another client')
    const next = query.optional('post_logout_redirect_uri')
    if (next !== undefined) this.#realm.checkRedirectUri(session?.clientId ?? query.required('client_id'), next)
    if (session !== undefined) this.end(session)
    return next === undefined ? page('Signed out') : redirect(next, { state: query.optional('state') })
  }
}

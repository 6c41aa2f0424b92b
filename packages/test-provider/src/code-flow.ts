/** The authorization code flow. PKCE with S256 is required (RFC 6749, RFC 7636), and answers name the issuer (RFC 9207). */
import { createHash } from 'node:crypto'
import { type Answer, OAuthError, type Parameters, randomCode, redirect, signInForm } from './messages.ts'
import type { Realm } from './realm.ts'
import type { Session, Sessions } from './sessions.ts'

const CODE_LIFETIME_MS = 60_000

interface Code {
  readonly session: Session
  readonly redirectUri: string
  readonly challenge: string
  readonly nonce: string | undefined
  readonly endMs: number
  isUsed: boolean
}

export class CodeFlow {
  readonly #realm: Realm
  readonly #sessions: Sessions
  readonly #codes = new Map<string, Code>()

  constructor(realm: Realm, sessions: Sessions) {
    this.#realm = realm
    this.#sessions = sessions
  }

  /** Answers a browser. `form` is what the user has entered, if the form was shown. */
  authorize(query: Parameters, form: Parameters): Answer {
    const clientId = query.required('client_id')
    const redirectUri = query.required('redirect_uri')
    // Errors up to here are shown, and never sent to an address that is not registered.
    this.#realm.checkRedirectUri(clientId, redirectUri)
    const common = { state: query.optional('state'), iss: this.#realm.issuer }
    try {
      const challenge = checkedChallenge(query)
      const user = this.#user(query, form)
      if (user === undefined) return signInForm('')
      const code = randomCode()
      this.#codes.set(code, {
        session: { user, clientId, scope: query.optional('scope') },
        redirectUri,
        challenge,
        nonce: query.optional('nonce'),
        endMs: this.#realm.nowMs() + CODE_LIFETIME_MS,
        isUsed: false,
      })
      return redirect(redirectUri, { code, ...common })
    } catch (error) {
      if (!(error instanceof OAuthError)) throw error
      return redirect(redirectUri, { error: error.code, error_description: error.message, ...common })
    }
  }

  /** Exchanges a code for tokens. A second attempt ends the session that the first one began. */
  exchange(clientId: string, form: Parameters): Answer {
    const code = this.#codes.get(form.required('code'))
    if (code?.session.clientId !== clientId) throw new OAuthError('invalid_grant', 'the code is unknown')
    if (code.isUsed) {
      this.#sessions.end(code.session)
      throw new OAuthError('invalid_grant', 'the code was used before')
    }
    code.isUsed = true
    if (this.#realm.nowMs() >= code.endMs) throw new OAuthError('invalid_grant', 'the code has expired')
    if (form.required('redirect_uri') !== code.redirectUri)
      throw new OAuthError('invalid_grant', 'redirect_uri is not that of the authorization')
    const verifier = form.required('code_verifier')
    if (!/^[\w.~-]{43,128}$/.test(verifier)) throw new OAuthError('invalid_request', 'code_verifier is malformed')
    if (createHash('sha256').update(verifier).digest('base64url') !== code.challenge)
      throw new OAuthError('invalid_grant', 'code_verifier does not match the challenge')
    return this.#sessions.issue(code.session, code.nonce)
  }

  /** Who signs in, or nobody while the form is still to be shown. */
  #user(query: Parameters, form: Parameters): string | undefined {
    const { signIn } = this.#realm.settings
    if (typeof signIn === 'object') return signIn.user
    if (query.optional('prompt') === 'none') throw new OAuthError('login_required', 'nobody is signed in')
    const decision = signIn === 'deny' ? 'deny' : form.optional('decision')
    if (decision === 'deny') throw new OAuthError('access_denied', 'the user has denied the request')
    return form.optional('user')
  }
}

function checkedChallenge(query: Parameters): string {
  if (query.required('response_type') !== 'code')
    throw new OAuthError('unsupported_response_type', 'response_type must be code')
  if ((query.optional('response_mode') ?? 'query') !== 'query')
    throw new OAuthError('invalid_request', 'response_mode must be query')
  const challenge = query.required('code_challenge')
  if (query.optional('code_challenge_method') !== 'S256')
    throw new OAuthError('invalid_request', 'code_challenge_method must be S256')
  if (!/^[\w-]{43}$/.test(challenge)) throw new OAuthError('invalid_request', 'code_challenge is malformed')
  return challenge
}

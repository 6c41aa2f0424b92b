/**
 * Authenticates a Kafka connection by SASL password, bearer token or client certificate. Permissions are looked up
 * again for each request.
 *
 * A client may re-authenticate at any time, even after its token has expired; the earlier token applies until then. An
 * OpenID account must stay the same (KIP-368).
 */
import { APIS, answerTo, KafkaError, type RequestHeader } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import { parseAccountName } from '@millrace/topics'
import type { AccessControl, Sender } from '../../../access/access-control.ts'
import { type Allowance, SMALL_BYTES_MAX } from '../../../access/allowance.ts'
import { CallAccess } from '../../../access/call-access.ts'
import { type Caller, isOfProvider } from '../../../access/caller.ts'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { LOGIN_BYTES_MAX, type LoginMessage, MECHANISMS, readLogin } from './login-message.ts'
import { sessionLifetimeMs } from './session-lifetime.ts'

/** SaslHandshake version from which SASL messages are sent as SaslAuthenticate requests instead of raw bytes. */
const AUTHENTICATE_VERSION = 1
/**
 * The SaslAuthenticate version that kafkajs uses. That client gives up permanently if the connection closes before the
 * response, but reconnects if it closes afterwards. So on a transient failure, the node reports success and then closes
 * the connection.
 */
const KAFKAJS_VERSION = 1

const NO_TOKEN = 'the login has no token: PLAIN takes it as the password, and OAUTHBEARER as auth=Bearer TOKEN'

/** Sender information that is available from the connection alone, before SASL. */
type Connected = Omit<Sender, 'authorization'>

export interface LoginOutcome {
  /** The response to send, if any. */
  readonly answer: readonly Uint8Array[] | undefined
  /** If set, the connection must be closed after the response, for this reason. */
  readonly failure: MillraceError | undefined
}

export class Login {
  readonly #control: AccessControl
  readonly #sender: Connected
  #mechanism = ''
  /** The caller of the last successful SASL login, if any. */
  #session: { readonly caller: Caller; readonly identity: string } | undefined
  readonly #becameKnown: () => void
  #held: Allowance
  /** Whether the client has authenticated, which lifts the limits for unauthenticated connections. */
  isKnown = false
  /** Whether the next message is raw SASL bytes without a Kafka request header. */
  isPlain = false

  constructor(control: AccessControl, sender: Connected, becameKnown: () => void) {
    this.#control = control
    this.#sender = sender
    this.#becameKnown = becameKnown
    this.#held = control.allowanceOf({ type: 'anyone', isNode: false }, sender.address)
    const { type } = sender.presented
    const access = !control.isEnabled || type === 'client' || type === 'node' ? this.access() : undefined
    if (access !== undefined && !(access instanceof Promise) && access.may(Permission.KNOWN)) this.#know(access)
  }

  /** Memory budget of the client's identity or, before authentication, of its address. */
  get held(): Allowance {
    return this.#held
  }

  /** Maximum size of the next request while the client is unauthenticated. */
  get unauthenticatedBytesMax(): number {
    return this.#mechanism === '' ? SMALL_BYTES_MAX : LOGIN_BYTES_MAX
  }

  /** Requires the request's sender to be authenticated, throwing like `CallRights.require`. */
  require(access: CallAccess): void {
    access.require(Permission.KNOWN)
    if (!this.isKnown) this.#know(access)
  }

  #know(access: CallAccess): void {
    this.isKnown = true
    this.#held = access.held
    this.#becameKnown()
  }

  /** Builds the permissions of the connection's next request. */
  access(): CallAccess | Promise<CallAccess> {
    if (this.#session === undefined) return this.#control.ofSender({ ...this.#sender, authorization: undefined })
    return new CallAccess(this.#control, this.#session.caller, this.#sender.address, this.#sender.connection)
  }

  handshake(head: RequestHeader, mechanism: string): readonly Uint8Array[] {
    const isKnown = MECHANISMS.includes(mechanism)
    if (isKnown) this.#mechanism = mechanism
    this.isPlain = isKnown && head.version < AUTHENTICATE_VERSION
    const errorCode = isKnown ? KafkaError.NONE : KafkaError.UNSUPPORTED_SASL_MECHANISM
    return answerTo(APIS.saslHandshake, head, { errorCode, mechanisms: MECHANISMS })
  }

  /**
   * Handles SaslAuthenticate. A rejection is an error code, without RFC 7628's preceding challenge, which kafkajs
   * mistakes for success. Clients give up after a rejection, so on a transient failure the connection is just closed
   * and they retry.
   */
  async authenticate(head: RequestHeader, bytes: Uint8Array): Promise<LoginOutcome> {
    const refused = (errorCode: KafkaError, failure: MillraceError): LoginOutcome => {
      return { answer: answerTo(APIS.saslAuthenticate, head, { errorCode, errorMessage: failure.message }), failure }
    }
    const accepted = (lifetimeMs: number): readonly Uint8Array[] =>
      answerTo(APIS.saslAuthenticate, head, {
        errorCode: KafkaError.NONE,
        errorMessage: null,
        sessionLifetimeMs: lifetimeMs,
      })
    if (this.#mechanism === '')
      return refused(KafkaError.ILLEGAL_SASL_STATE, refusal('a handshake has to name the mechanism first'))
    const message = readLogin(this.#mechanism, bytes)
    const access = await this.#accessBy(message)
    const { caller } = access
    try {
      this.#logIn(message, access)
      return {
        answer: accepted(caller.type === 'account' ? sessionLifetimeMs(caller, wallMs()) : 0),
        failure: undefined,
      }
    } catch (error) {
      const failure = toMillraceError(error)
      if (isFinal(failure)) return refused(KafkaError.SASL_AUTHENTICATION_FAILED, failure)
      return { answer: head.version === KAFKAJS_VERSION ? accepted(0) : undefined, failure }
    }
  }

  /**
   * Handles raw SASL bytes.
   * @throws if the token is invalid, since this exchange has no error response
   */
  async authenticatePlain(bytes: Uint8Array): Promise<readonly Uint8Array[]> {
    this.isPlain = false
    const message = readLogin(this.#mechanism, bytes)
    this.#logIn(message, await this.#accessBy(message))
    return [new Uint8Array(4)]
  }

  #accessBy({ token }: LoginMessage): CallAccess | Promise<CallAccess> {
    return this.#control.ofSender({ ...this.#sender, authorization: `Bearer ${token}` })
  }

  #logIn({ token, actsAs }: LoginMessage, access: CallAccess): void {
    const { caller, identity } = access
    if (token === '' && caller.type === 'unknown') throw refusal(NO_TOKEN)
    access.require(Permission.KNOWN)
    if (!mayActAs(caller, actsAs))
      throw refusal(`the login asks to act as somebody other than ${identity}: leave the authorization identity out`)
    const before = this.#session ?? { caller, identity }
    if (before.identity !== identity && (isOfProvider(before.caller) || isOfProvider(caller)))
      throw refusal(`this connection belongs to ${before.identity}, and cannot switch to ${identity}: open another one`)
    this.#session = { caller, identity }
    this.#know(access)
  }
}

function refusal(message: string): MillraceError {
  return new MillraceError('UNAUTHENTICATED', message)
}

/** Whether a login failure is permanent. PERMISSION_DENIED covers signed tokens, which are valid only for streams. */
function isFinal({ code }: MillraceError): boolean {
  return code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED'
}

/** An account's authorization identity may be its name, subject or user name. For other callers it is ignored. */
function mayActAs(caller: Caller, name: string): boolean {
  if (name === '' || caller.type !== 'account') return true
  return [caller.name, parseAccountName(caller.name)?.subject, caller.username].includes(name)
}

/**
 * Who is at the other end of a Kafka connection: by a token as the password, or as a bearer token, or by a client certificate.
 * What it may do is looked up again for each request.
 *
 * A client may log in again at any time, also after its token has ended, and its earlier token counts until then. An
 * account stays the same one (KIP-368).
 */
import { APIS, answerTo, KafkaError, type RequestHead } from '@millrace/kafka'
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

/** Since when the rest of the login has requests of its own, instead of plain bytes. */
const AUTHENTICATE_VERSION = 1
/**
 * The version of SaslAuthenticate that kafkajs uses. It gives up for good if the connection ends before the answer, and
 * connects again if it ends afterwards. So a login that may succeed later is answered first.
 */
const KAFKAJS_VERSION = 1

const NO_TOKEN = 'the login has no token: PLAIN takes it as the password, and OAUTHBEARER as auth=Bearer TOKEN'

/** What a connection says of its sender by itself. */
type Connected = Omit<Sender, 'authorization'>

export interface LoginOutcome {
  /** Undefined: there is none. */
  readonly answer: readonly Uint8Array[] | undefined
  /** Why the connection has to end after the answer. Undefined: it goes on. */
  readonly failure: MillraceError | undefined
}

export class Login {
  readonly #control: AccessControl
  readonly #sender: Connected
  #mechanism = ''
  /** Of the last login. Undefined: there was none. */
  #session: { readonly caller: Caller; readonly identity: string } | undefined
  readonly #becameKnown: () => void
  #held: Allowance
  /** Whether the sender has shown who it is, so that it may cost something. */
  isKnown = false
  /** Whether the next message is what a mechanism asks for, without a head. */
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

  /** The share of the sender's identity, or of its address. */
  get held(): Allowance {
    return this.#held
  }

  /** Of the next request, while the sender is not known. */
  get strangerBytesMax(): number {
    return this.#mechanism === '' ? SMALL_BYTES_MAX : LOGIN_BYTES_MAX
  }

  /** Checks that the sender of a request is known. @throws as `CallRights.require` */
  require(access: CallAccess): void {
    access.require(Permission.KNOWN)
    if (!this.isKnown) this.#know(access)
  }

  #know(access: CallAccess): void {
    this.isKnown = true
    this.#held = access.held
    this.#becameKnown()
  }

  /** What the sender of a request may do. */
  access(): CallAccess | Promise<CallAccess> {
    if (this.#session === undefined) return this.#control.ofSender({ ...this.#sender, authorization: undefined })
    return new CallAccess(this.#control, this.#session.caller, this.#sender.address, this.#sender.connection)
  }

  handshake(head: RequestHead, mechanism: string): readonly Uint8Array[] {
    const isKnown = MECHANISMS.includes(mechanism)
    if (isKnown) this.#mechanism = mechanism
    this.isPlain = isKnown && head.version < AUTHENTICATE_VERSION
    const errorCode = isKnown ? KafkaError.NONE : KafkaError.UNSUPPORTED_SASL_MECHANISM
    return answerTo(APIS.saslHandshake, head, { errorCode, mechanisms: MECHANISMS })
  }

  /**
   * A refusal is an error code with the cause, without the challenge of RFC 7628 before it, which kafkajs takes for success.
   * Clients give up after it. So while this node cannot tell, the connection only ends, and they try again.
   */
  async authenticate(head: RequestHead, bytes: Uint8Array): Promise<LoginOutcome> {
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

  /** @throws where the token does not count: there is no other answer */
  async authenticatePlain(bytes: Uint8Array): Promise<readonly Uint8Array[]> {
    this.isPlain = false
    const message = readLogin(this.#mechanism, bytes)
    this.#logIn(message, await this.#accessBy(message))
    return [new Uint8Array(4)]
  }

  #accessBy({ token }: LoginMessage): CallAccess | Promise<CallAccess> {
    return this.#control.ofSender({ ...this.#sender, authorization: `Bearer ${token}` })
  }

  /** @throws as `CallRights.require` */
  #logIn({ token, actsAs }: LoginMessage, access: CallAccess): void {
    const { caller, identity } = access
    if (token === '' && caller.type === 'unknown') throw refusal(NO_TOKEN)
    access.require(Permission.KNOWN)
    if (!mayActAs(caller, actsAs))
      throw refusal(`the login asks to act as somebody other than ${identity}: leave the authorization identity out`)
    const before = this.#session ?? { caller, identity }
    if (before.identity !== identity && (isOfProvider(before.caller) || isOfProvider(caller)))
      throw refusal(`this connection belongs to ${before.identity}, and cannot go on as ${identity}: open another one`)
    this.#session = { caller, identity }
    this.#know(access)
  }
}

function refusal(message: string): MillraceError {
  return new MillraceError('UNAUTHENTICATED', message)
}

/** Whether another attempt would fail as well. A signed token is denied: it is for streams only. */
function isFinal({ code }: MillraceError): boolean {
  return code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED'
}

/** An account may name itself in any way. Beside other tokens no name counts. */
function mayActAs(caller: Caller, name: string): boolean {
  if (name === '' || caller.type !== 'account') return true
  return [caller.name, parseAccountName(caller.name)?.subject, caller.username].includes(name)
}

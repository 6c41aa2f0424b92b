/**
 * Who is at the other end of a Kafka connection: by a token as the password, or as a bearer token, or by a client certificate.
 * What it may do is looked up again for each request.
 */
import { APIS, answerTo, KafkaError, ProtocolError, type RequestHead } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import type { AccessControl, Sender } from '../access/access-control.ts'
import type { Allowance } from '../access/allowance.ts'
import type { CallAccess } from '../access/call-access.ts'
import { toMillraceError } from '../support/connect-error.ts'

const MECHANISMS = ['PLAIN', 'OAUTHBEARER']
/** Of what a client sends to log in. Tokens are far shorter. */
const AUTH_BYTES_MAX = 16_384
/** Since when the rest of the login has requests of its own, instead of plain bytes. */
const AUTHENTICATE_VERSION = 1

/** What a connection says of its sender by itself. */
type Connected = Omit<Sender, 'authorization'>

export class Login {
  readonly #control: AccessControl
  readonly #sender: Connected
  #mechanism = ''
  #authorization: string | undefined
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
    return this.#control.ofSender({ ...this.#sender, authorization: this.#authorization })
  }

  handshake(head: RequestHead, mechanism: string): readonly Uint8Array[] {
    const isKnown = MECHANISMS.includes(mechanism)
    if (isKnown) this.#mechanism = mechanism
    this.isPlain = isKnown && head.version < AUTHENTICATE_VERSION
    const errorCode = isKnown ? KafkaError.NONE : KafkaError.UNSUPPORTED_SASL_MECHANISM
    return answerTo(APIS.saslHandshake, head, { errorCode, mechanisms: MECHANISMS })
  }

  /**
   * @returns the answer, and why the connection has to end after it, if it has to
   * @throws MillraceError while this node cannot tell: clients give up after a refusal, and try again after a closed connection
   */
  async authenticate(
    head: RequestHead,
    bytes: Uint8Array,
  ): Promise<{ readonly answer: readonly Uint8Array[]; readonly refusal: string | null }> {
    const { errorCode, errorMessage } = await this.#check(bytes)
    return { answer: answerTo(APIS.saslAuthenticate, head, { errorCode, errorMessage }), refusal: errorMessage }
  }

  /** @throws ProtocolError where the token does not count: there is no other answer */
  async authenticatePlain(bytes: Uint8Array): Promise<readonly Uint8Array[]> {
    this.isPlain = false
    const { errorMessage } = await this.#check(bytes)
    if (errorMessage !== null) throw new ProtocolError(errorMessage)
    return [new Uint8Array(4)]
  }

  async #check(bytes: Uint8Array): Promise<{ readonly errorCode: KafkaError; readonly errorMessage: string | null }> {
    if (this.#mechanism === '')
      return { errorCode: KafkaError.ILLEGAL_SASL_STATE, errorMessage: 'a handshake has to name the mechanism first' }
    this.#authorization = `Bearer ${tokenIn(this.#mechanism, Buffer.from(bytes.subarray(0, AUTH_BYTES_MAX)).toString())}`
    try {
      const access = await this.access()
      access.require(Permission.KNOWN)
      this.#know(access)
      return { errorCode: KafkaError.NONE, errorMessage: null }
    } catch (error) {
      const { code, message } = toMillraceError(error)
      // A signed token is denied: it is for streams only.
      if (code !== 'UNAUTHENTICATED' && code !== 'PERMISSION_DENIED') throw error
      return { errorCode: KafkaError.SASL_AUTHENTICATION_FAILED, errorMessage: message }
    }
  }
}

/** PLAIN has an identity, a name and the password, each behind a 0; OAUTHBEARER a header as HTTP has it. */
function tokenIn(mechanism: string, text: string): string {
  if (mechanism === 'PLAIN') return text.split('\0')[2] ?? ''
  const header = text.split('\x01').find(part => /^auth=Bearer /i.test(part)) ?? ''
  return header.slice(header.lastIndexOf(' ') + 1)
}

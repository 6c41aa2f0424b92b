/**
 * One connection of a Kafka client. Several requests are worked on at a time, and answered in their order. One without an
 * answer to its failure ends the connection, after those before it. It reads on while what is not answered stays within its
 * bounds.
 */
import type { Socket } from 'node:net'
import { APIS, MessageSplitter, ProtocolError, readBody, readHead } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { AccessControl } from '../access/access-control.ts'
import { toMillraceError } from '../support/connect-error.ts'
import { ConnectionEnd, type KafkaNode } from './kafka-call.ts'
import { type Connected, Login } from './login.ts'
import { readRequest } from './router.ts'
import { Turns } from './turns.ts'

const REQUEST_BYTES_MAX = 100 * 1_048_576
/** Of a sender that nobody knows yet. */
const LOGIN_BYTES_MAX = 65_536
const REQUESTS_MAX = 100
/** Answers that the client does not take. */
const UNSENT_BYTES_MAX = 8 * 1_048_576

/**
 * Requests whose answers do not wait for the limits of their identity: a client would give up, and then store its records again,
 * never get any, or be put out of its group. Appends and fetches wait before they begin.
 */
const NOT_HELD_BACK: ReadonlySet<number> = new Set(
  [APIS.produce, APIS.fetch, APIS.joinGroup, APIS.syncGroup, APIS.heartbeat, APIS.leaveGroup, APIS.offsetCommit].map(
    ({ key }) => key,
  ),
)

interface Waiting {
  readonly bytes: number
  /** Undefined: it is not known yet. */
  answer: readonly Uint8Array[] | Failure | undefined
}

/** Of a request to which the protocol has no answer. */
interface Failure {
  readonly error: unknown
}

export class KafkaConnection {
  readonly #socket: Socket
  readonly #node: KafkaNode
  readonly #login: Login
  readonly #splitter: MessageSplitter
  readonly #turns = new Turns()
  readonly #closed = new AbortController()
  readonly #signal: AbortSignal
  /** The oldest first. */
  readonly #waiting: Waiting[] = []
  #unansweredBytes = 0
  /** A request has failed: no other begins. */
  #isEnding = false

  constructor(socket: Socket, node: KafkaNode, control: AccessControl, presented: Connected['presented']) {
    this.#socket = socket
    this.#node = node
    this.#login = new Login(control, { address: socket.remoteAddress ?? '', presented, connection: socket })
    this.#splitter = new MessageSplitter(() => (this.#login.isDone ? REQUEST_BYTES_MAX : LOGIN_BYTES_MAX))
    this.#signal = AbortSignal.any([this.#closed.signal, node.context.stopping])
    socket.once('close', () => this.#closed.abort())
    socket.on('drain', () => this.#flowOn())
    socket.on('data', bytes => this.#take(bytes))
    socket.resume()
  }

  /** Whether requests are being worked on. */
  get isBusy(): boolean {
    return this.#waiting.length > 0
  }

  #take(bytes: Uint8Array): void {
    if (this.#isEnding) return
    try {
      for (const message of this.#splitter.push(bytes)) this.#begin(message)
    } catch (error) {
      this.#fail(this.#expect(0), error)
    }
    this.#flowOn()
  }

  #begin(message: Uint8Array): void {
    const waiting = this.#expect(message.length)
    this.#answer(message).then(
      answer => {
        waiting.answer = answer
        this.#send()
      },
      (error: unknown) => this.#fail(waiting, error),
    )
  }

  #expect(bytes: number): Waiting {
    const waiting: Waiting = { bytes, answer: undefined }
    this.#waiting.push(waiting)
    this.#unansweredBytes += bytes
    return waiting
  }

  #fail(waiting: Waiting, error: unknown): void {
    waiting.answer = { error }
    this.#isEnding = true
    this.#send()
  }

  /** Runs without a pause until the handler has taken note of the order of the requests. */
  async #answer(message: Uint8Array): Promise<readonly Uint8Array[]> {
    const login = this.#login
    if (login.isPlain) return await login.authenticatePlain(message)
    const { head, reader } = readHead(message)
    if (head.apiKey === APIS.saslHandshake.key)
      return login.handshake(head, readBody(APIS.saslHandshake, head, reader).mechanism)
    if (head.apiKey === APIS.saslAuthenticate.key)
      return await login.authenticate(head, readBody(APIS.saslAuthenticate, head, reader).authBytes)
    const answer = readRequest(head, reader)
    const found = login.access()
    const access = found instanceof Promise ? await found : found
    // A client asks for it before it logs in.
    if (head.apiKey !== APIS.apiVersions.key) access.require(Permission.KNOWN)
    const { version, clientId } = head
    const [node, turns, signal] = [this.#node, this.#turns, this.#signal]
    const parts = await answer({ node, access, version, clientId: clientId ?? '', turns, signal })
    const answerBytes = parts.reduce((sum, part) => sum + part.length, 0)
    // Appends have counted the records that they took.
    const bytes = answerBytes + (head.apiKey === APIS.produce.key ? 0 : message.length)
    if (NOT_HELD_BACK.has(head.apiKey)) access.count(bytes, 1)
    else await access.pace(bytes, 1)
    return parts
  }

  #send(): void {
    const socket = this.#socket
    if (!socket.writable) return
    socket.cork()
    for (let first = this.#waiting[0]; first?.answer !== undefined; first = this.#waiting[0]) {
      this.#waiting.shift()
      this.#unansweredBytes -= first.bytes
      if ('error' in first.answer) this.#end(first.answer.error)
      else for (const part of first.answer) socket.write(part)
    }
    socket.uncork()
    this.#flowOn()
  }

  #flowOn(): void {
    const { streamInflightBytesMax } = this.#node.context.settings.limits
    const isFull =
      this.#unansweredBytes >= streamInflightBytesMax ||
      this.#waiting.length >= REQUESTS_MAX ||
      this.#socket.writableLength >= UNSENT_BYTES_MAX
    if (isFull) this.#socket.pause()
    else this.#socket.resume()
  }

  #end(error: unknown): void {
    this.#waiting.length = 0
    const { log } = this.#node.context
    const from = this.#socket.remoteAddress
    if (error instanceof ProtocolError || error instanceof ConnectionEnd || isRefusal(error))
      log.warn({ from, reason: error.message }, 'a Kafka connection was ended')
    else log.error({ from, err: toMillraceError(error).cause ?? error }, 'a Kafka request failed')
    this.#socket.destroySoon()
  }
}

/** Whoever may not use the cluster gets no answer that would fit its request. */
function isRefusal(error: unknown): error is MillraceError {
  return error instanceof MillraceError && error.code !== 'INTERNAL'
}

/**
 * One connection of a Kafka client. Requests begin and are answered in their order. One without an answer to its failure
 * ends the connection, after those before it. A request is read only when its caller has room for it, and one whose answer
 * may be large begins only when the client has taken all earlier answers.
 *
 * When its token no longer counts, the next request ends the connection, as in Kafka: clients connect again with a new token,
 * whereas they give up after a refusal. An idle connection stays open, since its client may still log in again.
 */
import type { Socket } from 'node:net'
import { APIS, type Api, LimitError, ProtocolError, type RequestHead, readBody, readHead } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { SMALL_BYTES_MAX } from '../../access/allowance.ts'
import type { CallAccess } from '../../access/call-access.ts'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { AnswerQueue } from './connection/answer-queue.ts'
import type { ConnectionLog } from './connection/connection-log.ts'
import type { Login } from './connection/login.ts'
import { decodeLong, decodeShort, type Received } from './connection/request-decoding.ts'
import { RequestIntake } from './connection/request-intake.ts'
import { TIME_LIMITS } from './connection/time-limits.ts'
import { Effort, ITEM_COST_BYTES } from './effort.ts'
import { ConnectionEnd, type KafkaCall, type KafkaNode } from './kafka-call.ts'
import { RequestRoom, SMALL_ANSWER_BYTES } from './request-room.ts'
import { answerOf, limitAnswer, newerVersionsAnswer, servedApi } from './router.ts'
import { Turns } from './turns.ts'

const REQUEST_BYTES_MAX = 100 * 1_048_576
/** Clients need up to four to log in. */
const STRANGER_REQUESTS_MAX = 10
/** A caller without room for this is short of it. */
const BATCH_BYTES = 4 * 1_048_576
const REQUEST_COST_BYTES = 4 * ITEM_COST_BYTES

/** Requests that begin while earlier ones are not answered. Their answers are small, repeat them, or ask for room. */
const PIPELINED: ReadonlySet<number> = new Set(
  [APIS.produce, APIS.joinGroup, APIS.syncGroup, APIS.heartbeat, APIS.leaveGroup, APIS.offsetCommit].map(
    ({ key }) => key,
  ),
)

/**
 * Requests whose answers do not wait for the limits of their identity: a client would give up, and then store its records again,
 * never get any, or be put out of its group. Appends and fetches wait before they begin.
 */
const NOT_HELD_BACK: ReadonlySet<number> = new Set([...PIPELINED, APIS.fetch.key])

/** Apart, so that strangers cannot use up the lines about known callers. */
export interface ConnectionLogs {
  readonly known: ConnectionLog
  readonly strangers: ConnectionLog
}

export class KafkaConnection {
  readonly #socket: Socket
  readonly #node: KafkaNode
  readonly #login: Login
  readonly #logs: ConnectionLogs
  readonly #intake: RequestIntake
  readonly #answers: AnswerQueue
  readonly #turns = new Turns()
  readonly #effort = new Effort()
  readonly #closed = new AbortController()
  /** Also fires when the client has ended its side. */
  readonly #signal: AbortSignal
  readonly #openedMs = performance.now()
  #strangerRequests = 0
  #hasAppended = false
  /** Whether a request may be under way that ends the connection if its token ends. */
  #mayLoseAnswers = false
  /** Since when all was sent, and the client has to close its side. */
  #finishedMs: number | undefined

  constructor(socket: Socket, node: KafkaNode, login: Login, logs: ConnectionLogs) {
    this.#socket = socket
    this.#node = node
    this.#login = login
    this.#logs = logs
    const { settings, stopping } = node.context
    const ended = new AbortController()
    this.#signal = AbortSignal.any([ended.signal, this.#closed.signal, stopping])
    socket.once('end', () => ended.abort())
    socket.once('close', () => this.#closed.abort())
    this.#intake = new RequestIntake(socket)
    this.#answers = new AnswerQueue(socket, settings.limits.streamInflightBytesMax, error => this.#end(error))
    this.#serve().catch((error: unknown) => this.#answers.fail(error))
  }

  /** Whether requests are being worked on. */
  get isBusy(): boolean {
    return this.#answers.isBusy
  }

  /** Ends the connection if it has passed one of its time limits. */
  checkProgress(nowMs: number): void {
    if (nowMs - (this.#finishedMs ?? nowMs) > TIME_LIMITS.closeMs) this.#socket.destroy()
    const reason = this.#lateness(nowMs)
    if (reason === undefined || this.#socket.destroyed) return
    this.#logEnd(new ConnectionEnd(reason))
    this.#socket.destroy()
  }

  #lateness(nowMs: number): string | undefined {
    const { loginMs, stallMs } = TIME_LIMITS
    const { held, isKnown } = this.#login
    if (!isKnown) return nowMs - this.#openedMs > loginMs ? `no login within ${loginMs} ms` : undefined
    const isStalled = ({ stalledSinceMs = nowMs }: RequestIntake | AnswerQueue) => nowMs - stalledSinceMs > stallMs
    if (!isStalled(this.#intake) && !isStalled(this.#answers)) return undefined
    const shortage = `for ${stallMs} ms, and the caller has no room for other calls (limits.heldBytesMax)`
    if (isStalled(this.#intake) && !held.hasRoom('request', BATCH_BYTES)) return `a request has not gone on ${shortage}`
    if (isStalled(this.#answers) && !held.hasRoom('answer', BATCH_BYTES)) return `no answer was taken ${shortage}`
    return undefined
  }

  async #serve(): Promise<void> {
    const answers = this.#answers
    while (!answers.isEnding && (await this.#takeRequest())) {
      await this.#effort.spend(REQUEST_COST_BYTES)
      await answers.untilNotFull()
    }
    if (!answers.isEnding) this.#socket.destroySoon()
  }

  /** A function of its own, so that an idle connection keeps nothing of its last request. @returns false at the end */
  async #takeRequest(): Promise<boolean> {
    const length = await this.#intake.length()
    if (length === undefined) return false
    const room = new RequestRoom(this.#login.held)
    let isBegun = false
    try {
      await this.#admit(length, room)
      const message = this.#answers.isEnding ? undefined : await this.#intake.message()
      if (message !== undefined) isBegun = await this.#begin(message, room)
      return message !== undefined
    } finally {
      if (!isBegun) room.release()
    }
  }

  /**
   * Waits until a request of this length may be read. One small request at a time needs no room.
   *
   * @throws ProtocolError; MillraceError CANCELLED
   */
  #admit(length: number, room: RequestRoom): Promise<unknown> | undefined {
    const { isKnown } = this.#login
    const max = isKnown ? REQUEST_BYTES_MAX : this.#login.strangerBytesMax
    if (length > max)
      throw new ProtocolError(
        `a request of ${length} bytes: at most ${max} are allowed${isKnown ? '' : ' before the login'}`,
      )
    if (!isKnown && ++this.#strangerRequests > STRANGER_REQUESTS_MAX)
      throw new ProtocolError(`more than ${STRANGER_REQUESTS_MAX} requests before the login`)
    if (length > SMALL_BYTES_MAX)
      return room.tryRequest(length) ? undefined : room.forRequest(length, this.#closed.signal)
    if (this.#answers.isEmpty || (isKnown && room.tryRequest(length))) return undefined
    return this.#answers.untilEmpty()
  }

  /**
   * Resolves when the handler has taken note of the order of the requests.
   *
   * @returns whether a handler has begun, and the queue of answers releases the room
   */
  async #begin(message: Uint8Array, room: RequestRoom): Promise<boolean> {
    const [login, answers] = [this.#login, this.#answers]
    if (login.isPlain) return this.#answerAtOnce(await login.authenticatePlain(message))
    const received = { message, room, ...readHead(message) }
    const { head, reader } = received
    if (!PIPELINED.has(head.apiKey)) {
      // It is the one small request of its connection now, and the wait may be long.
      if (message.length <= SMALL_BYTES_MAX) room.releaseReceived()
      await answers.untilEmpty()
    }
    if (answers.isEnding) return false
    if (head.apiKey === APIS.saslHandshake.key)
      return this.#answerAtOnce(login.handshake(head, readBody(APIS.saslHandshake, head, reader).mechanism))
    if (head.apiKey === APIS.saslAuthenticate.key) return await this.#authenticate(received)
    const newer = newerVersionsAnswer(head)
    if (newer !== undefined) return this.#answerAtOnce(newer)
    const api = servedApi(head)
    const access = await login.access()
    if (api === APIS.produce) await this.#beforeAppend(access)
    else if (!PIPELINED.has(api.key)) this.#mayLoseAnswers = true
    // A client asks for the versions before it logs in.
    if (api !== APIS.apiVersions || login.isKnown) login.require(access)
    try {
      const request = decodeShort(api, received) ?? (await this.#decodeLong(api, received))
      if (answers.isEnding) return false
      answers.add(this.#answer(api, head, request, access, room, message.length), message.length, room)
      return true
    } catch (error) {
      const refusal = error instanceof LimitError ? limitAnswer(api, head) : undefined
      if (refusal === undefined) throw error
      return this.#answerAtOnce(refusal)
    }
  }

  /** The append of an account is not stored behind a request that would take its answer along when the token ends. */
  #beforeAppend({ caller }: CallAccess): Promise<unknown> | undefined {
    const waits = this.#mayLoseAnswers && caller.type === 'account'
    this.#mayLoseAnswers = false
    this.#hasAppended = this.#login.isKnown
    return waits ? this.#answers.untilEmpty() : undefined
  }

  #answerAtOnce(parts: readonly Uint8Array[]): false {
    this.#answers.add(Promise.resolve(parts))
    return false
  }

  async #authenticate({ head, reader }: Received): Promise<false> {
    const { authBytes } = readBody(APIS.saslAuthenticate, head, reader)
    const { answer, failure } = await this.#login.authenticate(head, authBytes)
    if (answer !== undefined) this.#answerAtOnce(answer)
    if (failure !== undefined) throw failure
    return false
  }

  async #decodeLong(api: Api, received: Received): Promise<object> {
    await this.#answers.untilEmpty()
    return await decodeLong(api, received, this.#closed.signal)
  }

  async #answer(
    api: Api,
    head: RequestHead,
    request: object,
    access: CallAccess,
    room: RequestRoom,
    requestBytes: number,
  ): Promise<readonly Uint8Array[]> {
    const [node, turns, effort, signal] = [this.#node, this.#turns, this.#effort, this.#signal]
    const call: KafkaCall = {
      node,
      access,
      version: head.version,
      clientId: head.clientId ?? '',
      turns,
      effort,
      room,
      signal,
    }
    if (PIPELINED.has(api.key)) room.acceptAnswer()
    const parts = await answerOf(api, head, call, request)
    // If the token has ended meanwhile, topics and positions are missing in the answer as if there were none. Appends and
    // requests of members say what was done, and have codes for the rest that clients retry.
    if (!PIPELINED.has(api.key) && api !== APIS.apiVersions) access.require(Permission.KNOWN)
    const answerBytes = parts.reduce((sum, part) => sum + part.length, 0)
    room.checkAnswer(answerBytes)
    room.countAnswer(answerBytes)
    // Appends have counted the records that they took.
    const bytes = answerBytes + (api === APIS.produce ? 0 : requestBytes)
    if (NOT_HELD_BACK.has(api.key)) access.count(bytes, 1)
    else await access.pace(bytes, 1)
    // An answer may repeat its request without having asked for room. Those that are not taken must hold up further ones.
    if (answerBytes <= SMALL_ANSWER_BYTES) room.releaseRequest()
    return parts
  }

  /**
   * To close a socket on which requests still come resets it, and the client loses answers that it has not read. A producer
   * would store those records again, so it gets time to close first.
   */
  #end(error: unknown): void {
    this.#logEnd(error)
    if (!this.#hasAppended) {
      this.#socket.destroySoon()
      return
    }
    this.#intake.discard()
    this.#socket.end(() => {
      this.#finishedMs = performance.now()
    })
  }

  #logEnd(error: unknown): void {
    const from = this.#socket.remoteAddress
    const log = this.#login.isKnown ? this.#logs.known : this.#logs.strangers
    if (error instanceof ProtocolError || error instanceof ConnectionEnd || isRefusal(error))
      log.warn(from, 'a Kafka connection was ended', error.message)
    else this.#node.context.log.error({ from, err: toMillraceError(error).cause ?? error }, 'a Kafka request failed')
  }
}

/** A client that may not use the cluster gets no answer that would fit its request. */
function isRefusal(error: unknown): error is MillraceError {
  return error instanceof MillraceError && error.code !== 'INTERNAL'
}

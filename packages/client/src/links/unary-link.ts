/**
 * An {@link AppendLink} over unary calls, for browsers and load balancers. Any node accepts such a call and forwards it
 * to the leader. Calls may overtake each other, so each partition has only one batch in flight.
 */
import { MillraceError } from '@millrace/record'
import { TIMER_MS_MAX } from '@millrace/record/real-timers'
import type { Answer } from '../lane/answer.ts'
import { lacksToken } from '../transport/client-token.ts'
import type { Connection } from '../transport/connection.ts'
import { isFromBroker, rpcError } from '../transport/rpc-error.ts'
import { errorFailure } from './append-failure.ts'
import type { AppendLink, BatchRequest } from './append-link.ts'
import { storedAnswer, wireCondition, wireExpectation, wireProducer } from './append-wire.ts'

type AppendMessage = Parameters<Connection['log']['append']>[0]

interface OpenCall {
  readonly deadline: number
  readonly answered: (answer: Answer) => void
}

export class UnaryLink implements AppendLink {
  readonly id: number
  readonly url: string
  /** Only one batch may be in flight, because unary calls can overtake each other. */
  readonly inflightBatchesMax = 1
  readonly ready: Promise<void> = Promise.resolve()
  readonly #connection: Connection
  readonly #timeoutMs: number
  readonly #abort = new AbortController()
  readonly #open = new Map<AppendMessage, OpenCall>()

  constructor(id: number, connection: Connection, timeoutMs: number) {
    this.id = id
    this.url = connection.url
    this.#connection = connection
    this.#timeoutMs = timeoutMs
  }

  send(request: BatchRequest, answered: (answer: Answer) => void): void {
    const message = this.#message(request)
    this.#open.set(message, { deadline: request.deadline, answered })
    void this.#call(message).then(answer => {
      if (this.#open.delete(message) && !this.#abort.signal.aborted) answered(answer)
    })
  }

  recall(now: number): void {
    for (const [message, { deadline, answered }] of [...this.#open]) {
      const error = deadline <= now ? this.#connection.recall(message) : undefined
      if (error !== undefined && this.#open.delete(message)) answered(errorFailure(error))
    }
  }

  /** Does nothing: unary appends have no stream that could end before the client closes. */
  onEnd(): void {}

  close(): void {
    this.#abort.abort()
  }

  #message(request: BatchRequest): AppendMessage {
    const expect = wireExpectation(request.expect)
    return {
      topic: request.topic,
      topicId: BigInt(request.topicId),
      partition: request.partition,
      body: { case: 'recordSet', value: request.bytes },
      producer: wireProducer(request),
      ...(expect === undefined ? {} : { expect }),
      keyConditions: request.conditions.map(wireCondition),
      // A timeout of 0 selects the node's maximum.
      timeoutMs: this.#timeoutMs <= TIMER_MS_MAX ? Math.ceil(this.#timeoutMs) : 0,
    }
  }

  async #call(message: AppendMessage): Promise<Answer> {
    try {
      const limits = { signal: this.#abort.signal, timeoutMs: this.#timeoutMs }
      const { appended } = await this.#connection.log.append(message, limits)
      if (appended[0] !== undefined) return storedAnswer(appended[0])
      return errorFailure(new MillraceError('INTERNAL', 'the broker returned no result for a batch'))
    } catch (reason) {
      const error = rpcError(reason, 'sent')
      if (lacksToken(error)) return { ...errorFailure(error), lacksToken: true }
      return { ...errorFailure(error), isConnectionFailure: !isFromBroker(reason) }
    }
  }
}

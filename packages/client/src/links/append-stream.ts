/**
 * An {@link AppendLink} over the bidirectional AppendStream call to one node.
 *
 * The node's hello sets a limit on in-flight bytes. Further batches queue here; the queue is bounded because each lane
 * limits its in-flight batches. Responses are matched by request id.
 */
import { create } from '@bufbuild/protobuf'
import { type AppendStreamRequest, AppendStreamRequestSchema, type AppendStreamResponse } from '@millrace/proto'
import { Condition, invariants, LIMITS, MillraceError } from '@millrace/record'
import { timeLimit } from '../base/running-clock.ts'
import type { Answer } from '../lane/answer.ts'
import type { Connection } from '../transport/connection.ts'
import { CLIENT_HELLO } from '../transport/connection.ts'
import { isFromBroker, rpcError } from '../transport/rpc-error.ts'
import { errorFailure } from './append-failure.ts'
import type { AppendLink, BatchRequest } from './append-link.ts'
import { answerOf, streamRequest } from './append-wire.ts'

export interface AppendStreamOptions {
  /** Timeout for opening a stream, and for a stream that stops responding. */
  readonly attemptTimeoutMs: number
  readonly now: () => number
  /** Whether a cluster id is the expected one. An address can lead to the wrong cluster. */
  readonly isOurs: (clusterId: string) => boolean
}

interface Pending {
  readonly bytes: number
  readonly answered: (answer: Answer) => void
}

export class AppendStreamLink implements AppendLink {
  readonly id: number
  readonly url: string
  readonly inflightBatchesMax: number = LIMITS.producerInflightBatchesMax
  readonly ready: Promise<void>
  readonly #connection: Connection
  readonly #options: AppendStreamOptions
  readonly #abort = new AbortController()
  readonly #pending = new Map<number, Pending>()
  readonly #waiting: AppendStreamRequest[] = []
  readonly #hello = Promise.withResolvers<void>()
  #inflightBytes = 0
  #inflightBytesMax = 0
  #lastId = 0
  #lastAnswerAt: number
  readonly #change = new Condition()
  #ended: MillraceError | null = null
  #onEnd: ((reason: MillraceError) => void)[] = []

  constructor(id: number, connection: Connection, options: AppendStreamOptions) {
    this.id = id
    this.url = connection.url
    this.#connection = connection
    this.#options = options
    this.#lastAnswerAt = options.now()
    this.ready = this.#hello.promise
    // Avoid an unhandled rejection if nobody awaits `ready`.
    this.ready.catch(() => {})
    void this.#run()
  }

  send(request: BatchRequest, answered: (answer: Answer) => void): void {
    if (this.#ended !== null) return
    const id = ++this.#lastId
    if (this.#pending.size === 0) this.#lastAnswerAt = this.#options.now()
    this.#pending.set(id, { bytes: request.bytes.length, answered })
    this.#waiting.push(streamRequest(id, request))
    this.#change.notify()
  }

  onEnd(ended: (reason: MillraceError) => void): void {
    if (this.#ended !== null) ended(this.#ended)
    else this.#onEnd.push(ended)
  }

  suspect(): void {
    if (this.#pending.size === 0) return
    if (this.#options.now() - this.#lastAnswerAt < this.#options.attemptTimeoutMs) return
    this.#fail(new MillraceError('CONNECTION_LOST', `${this.url} does not answer`), true)
  }

  close(): void {
    this.#fail(new MillraceError('SHUTTING_DOWN', 'the client is closing'), false)
  }

  async #run(): Promise<void> {
    const openTimeout = timeLimit(this.#options.attemptTimeoutMs, () => {
      this.#fail(new MillraceError('UNREACHABLE', `${this.url} does not open a stream`), true)
    })
    try {
      const responses = this.#connection.log.appendStream(this.#requests(), { signal: this.#abort.signal })
      for await (const response of responses) {
        openTimeout.cancel()
        this.#handleResponse(response)
      }
      this.#fail(new MillraceError('CONNECTION_LOST', `${this.url} has ended the stream`), false)
    } catch (reason) {
      const error = rpcError(reason, this.#inflightBytesMax > 0 ? 'sent' : 'not-sent')
      if (error.code === 'UNAUTHENTICATED' && isFromBroker(error.cause)) this.#refusePending(error)
      this.#fail(error, false)
    } finally {
      openTimeout.cancel()
    }
  }

  /** Yields the handshake message, then batches as the in-flight byte limit allows. */
  async *#requests(): AsyncGenerator<AppendStreamRequest> {
    yield create(AppendStreamRequestSchema, { hello: CLIENT_HELLO })
    const canContinue = (): boolean => this.#ended !== null || this.#maySend
    for (;;) {
      if (!canContinue()) await this.#change.until(canContinue)
      if (this.#ended !== null) return
      const next = this.#waiting.shift()!
      this.#inflightBytes += next.recordSet.length
      yield next
    }
  }

  get #maySend(): boolean {
    // Always allow one batch, since it may be larger than the node's in-flight limit.
    const hasCapacity = this.#inflightBytes === 0 || this.#inflightBytes < this.#inflightBytesMax
    return this.#waiting.length > 0 && this.#inflightBytesMax > 0 && hasCapacity
  }

  #handleResponse(response: AppendStreamResponse): void {
    this.#lastAnswerAt = this.#options.now()
    if (response.hello !== undefined) {
      const { clusterId, node } = response.hello
      if (!this.#options.isOurs(clusterId)) {
        const message = `${this.url} is node ${node} of another cluster (${clusterId}); to use that cluster, connect again`
        this.#fail(new MillraceError('UNREACHABLE', message), false)
        return
      }
      this.#inflightBytesMax = Math.max(Number(response.hello.inflightBytesMax), 1)
      this.#hello.resolve()
    }
    for (const result of response.results) {
      const id = Number(result.id)
      const pending = this.#pending.get(id)
      if (pending === undefined) continue
      this.#pending.delete(id)
      this.#inflightBytes -= pending.bytes
      invariants?.check(this.#inflightBytes >= 0, 'only a batch that was sent is answered')
      pending.answered(answerOf(result))
    }
    this.#change.notify()
  }

  /**
   * Fails pending batches as not stored. That is safe because a node answers every accepted batch before it ends a
   * stream with UNAUTHENTICATED.
   */
  #refusePending(error: MillraceError): void {
    const pending = [...this.#pending.values()]
    this.#pending.clear()
    // The failure is retryable, because the next stream may have a renewed token.
    for (const { answered } of pending) answered({ ...errorFailure(error), retryable: true })
  }

  #fail(error: MillraceError, dropConnection: boolean): void {
    if (this.#ended !== null) return
    this.#ended = error
    this.#hello.reject(error)
    this.#pending.clear()
    this.#waiting.length = 0
    this.#abort.abort(error)
    this.#change.notify()
    if (dropConnection) this.#connection.reset(error)
    for (const ended of this.#onEnd) ended(error)
    this.#onEnd = []
  }
}

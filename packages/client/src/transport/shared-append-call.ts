/**
 * One AppendToStreams stream, which multiplexes stream appends that use the same token. It closes when idle, before a
 * proxy would cut it.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { Code, ConnectError, type Transport } from '@connectrpc/connect'
import {
  type AppendToStreamResponse,
  type AppendToStreamsRequestSchema,
  ErrorDetailSchema,
  type SharedAppendAnswer,
  StreamService,
} from '@millrace/proto'
import { LIMITS, SendQueue } from '@millrace/record'
import { elapsedMs, type TimeLimit, timeLimit } from '../base/running-clock.ts'
import { isFromBroker } from './rpc-error.ts'

const IDLE_MS = 5_000
const NUMBER_MAX = 0xffff_ffff

interface OpenCall {
  readonly request: Uint8Array
  readonly resolve: (response: AppendToStreamResponse | undefined) => void
  readonly reject: (error: unknown) => void
}

export class SharedAppendCall {
  readonly #authorization: string | null
  readonly #unsent = new SendQueue<number>()
  readonly #unanswered = new Map<number, OpenCall>()
  readonly #stopped = new AbortController()
  #state: 'opening' | 'open' | 'finishing' = 'opening'
  #lastNumber = 0
  /** Sequence number of the last multiplexed append that was passed to the transport. */
  #lastSent = 0
  /**
   * Number of multiplexed appends that were answered or never sent. The rest count against the node's limit of open
   * appends per RPC, even if cancelled, because the node still processes them.
   */
  #endedCalls = 0
  #heardMs = elapsedMs()
  #idleCheck: TimeLimit | undefined

  constructor(transport: Transport, authorization: string | null) {
    this.#authorization = authorization
    this.#checkIdle()
    void this.#run(transport)
  }

  /**
   * Whether this stream can carry calls with this authorization header. False after a long silence, since a suspended
   * process may have lost it unnoticed.
   */
  isFor(authorization: string | null): boolean {
    return authorization === this.#authorization && this.#state !== 'finishing' && elapsedMs() - this.#heardMs < IDLE_MS
  }

  get hasCapacity(): boolean {
    return this.#state === 'open' && this.#lastNumber - this.#endedCalls < LIMITS.sharedCallsMax
  }

  /**
   * Sends an append. Requires {@link hasCapacity}.
   * @returns undefined if the stream ended and the append certainly did not run
   */
  async call(request: Uint8Array, signal: AbortSignal | undefined): Promise<AppendToStreamResponse | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<AppendToStreamResponse | undefined>()
    const number = ++this.#lastNumber
    const abort = (): void => reject(ConnectError.from(signal?.reason, Code.Canceled))
    signal?.addEventListener('abort', abort)
    this.#unanswered.set(number, { request, resolve, reject })
    this.#unsent.add(number, request.length)
    if (number === NUMBER_MAX) this.finish()
    try {
      return await promise
    } finally {
      signal?.removeEventListener('abort', abort)
      this.#unanswered.delete(number)
      if (this.#state === 'finishing') this.finish()
    }
  }

  /** Accepts no more calls, and closes the stream after the last response. */
  finish(): void {
    this.#state = 'finishing'
    this.#idleCheck?.cancel()
    this.#unsent.end()
    if (this.#unanswered.size === 0) this.#stopped.abort()
  }

  #checkIdle(): void {
    if (!this.isFor(this.#authorization)) this.finish()
    else this.#idleCheck = timeLimit(IDLE_MS, () => this.#checkIdle(), { keepsAlive: false })
  }

  async #run(transport: Transport): Promise<void> {
    const method = StreamService.method.appendToStreams
    const header = this.#authorization === null ? undefined : { authorization: this.#authorization }
    try {
      const { message } = await transport.stream(method, this.#stopped.signal, undefined, header, this.#requests())
      for await (const { answers } of message) this.#take(answers)
    } catch (error) {
      // A node that ends the stream itself has answered every call that it has run.
      const lastInDoubt = isFromBroker(error) ? 0 : this.#lastSent
      for (const [number, { reject }] of this.#unanswered) if (number <= lastInDoubt) reject(lost(error))
    }
    for (const { resolve } of this.#unanswered.values()) resolve(undefined)
    this.finish()
  }

  #take(answers: readonly SharedAppendAnswer[]): void {
    if (this.#state === 'opening') this.#state = 'open'
    this.#heardMs = elapsedMs()
    this.#endedCalls += answers.length
    for (const { number, response, error = {} } of answers) {
      const call = this.#unanswered.get(number)
      if (response !== undefined) call?.resolve(response)
      else call?.reject(refusal(error))
    }
  }

  async *#requests(): AsyncGenerator<MessageInitShape<typeof AppendToStreamsRequestSchema>> {
    for (let numbers = await this.#unsent.take(); numbers.length > 0; numbers = await this.#unsent.take()) {
      this.#lastSent = numbers.at(-1)!
      const wanted = numbers.filter(number => this.#unanswered.has(number))
      this.#endedCalls += numbers.length - wanted.length
      yield { calls: wanted.map(number => ({ number, request: this.#unanswered.get(number)!.request })) }
    }
  }
}

function refusal(detail: MessageInitShape<typeof ErrorDetailSchema>): ConnectError {
  return new ConnectError(detail.message ?? '', Code.Unknown, undefined, [{ desc: ErrorDetailSchema, value: detail }])
}

/** Maps a stream failure to Unavailable, because its own code says nothing about the individual appends. */
function lost(cause: unknown): ConnectError {
  return new ConnectError(ConnectError.from(cause).rawMessage, Code.Unavailable, undefined, undefined, cause)
}

/**
 * The single RunSteps stream over which this node forwards stream operations to one peer. It is replaced after a
 * failure.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { RunStepsRequestSchema } from '@millrace/proto'
import { MillraceError, SendQueue } from '@millrace/record'
import type { StepAnswer, StreamStep } from '@millrace/topics'
import { fromErrorDetail, toMillraceError } from '../../base/support/connect-error.ts'
import type { PeerClients } from '../../core/cluster/node-directory.ts'
import { answerOf, type StepInit, stepFields } from './step-messages.ts'
import type { StreamRef } from './streams.ts'

/** Maximum encoded size of a fork's reference to one stream that it inherits from, excluding that stream's name. */
const PART_BYTES = 36

export interface ForwardedStep {
  readonly stream: StreamRef
  readonly step: StreamStep
  readonly resolve: (answer: StepAnswer) => void
  readonly reject: (error: unknown) => void
}

export class StepLink {
  readonly #node: number
  readonly #unsent = new SendQueue<number>()
  readonly #unanswered = new Map<number, ForwardedStep>()
  readonly #over = new AbortController()
  #lastNumber = 0
  /** Sequence number of the last stream operation written to the connection. */
  #lastSent = 0

  constructor(node: number, clients: PeerClients) {
    this.#node = node
    void this.#run(clients)
  }

  get isOver(): boolean {
    return this.#over.signal.aborted || this.#lastNumber >= 0xffff_ffff
  }

  get isIdle(): boolean {
    return this.#unanswered.size === 0
  }

  /**
   * Queues a stream operation for sending.
   * @returns a function that cancels it: it is dropped if unsent, and its response is ignored
   */
  pass(passed: ForwardedStep): () => void {
    const number = ++this.#lastNumber
    this.#unanswered.set(number, passed)
    this.#unsent.add(number, bytesOf(passed.step))
    return () => this.#unanswered.delete(number)
  }

  close(reason: MillraceError = this.#lost()): void {
    this.#unsent.end()
    this.#over.abort()
    const unsent = new MillraceError('UNREACHABLE', reason.message, { cause: reason })
    for (const [number, { reject }] of this.#unanswered) reject(number > this.#lastSent ? unsent : reason)
    this.#unanswered.clear()
  }

  async #run(clients: PeerClients): Promise<void> {
    try {
      for await (const { answers } of clients.streams.runSteps(this.#requests(), { signal: this.#over.signal })) {
        for (const answer of answers) {
          const passed = this.#unanswered.get(answer.number)
          this.#unanswered.delete(answer.number)
          if (answer.error === undefined) passed?.resolve(answerOf(answer))
          else passed?.reject(fromErrorDetail(answer.error))
        }
      }
      this.close()
    } catch (cause) {
      const error = toMillraceError(cause)
      // Any error other than UNREACHABLE leaves the outcome of the operations already sent unknown.
      this.close(error.code === 'UNREACHABLE' ? error : this.#lost(error))
    }
  }

  async *#requests(): AsyncGenerator<MessageInitShape<typeof RunStepsRequestSchema>> {
    for (let numbers = await this.#unsent.take(); numbers.length > 0; numbers = await this.#unsent.take()) {
      this.#lastSent = numbers.at(-1)!
      yield { steps: numbers.flatMap(number => this.#message(number) ?? []) }
    }
  }

  #message(number: number): StepInit | undefined {
    const passed = this.#unanswered.get(number)
    if (passed === undefined) return undefined
    const { topic, name } = passed.stream
    return { number, topic: topic.name, topicId: BigInt(topic.id), stream: name, ...stepFields(passed.step) }
  }

  #lost(cause?: MillraceError): MillraceError {
    const message = `the connection to node ${this.#node} has ended${cause === undefined ? '' : `: ${cause.message}`}`
    return new MillraceError('CONNECTION_LOST', message, { cause })
  }
}

/** Size of a stream operation's potentially large fields. The message size limit has headroom for all other fields. */
function bytesOf(step: StreamStep): number {
  if (step.type === 'renew') return step.ids.length
  if (step.type !== 'create') return step.type === 'append' ? step.body.length : 0
  const parts = step.origin?.parts ?? []
  return parts.reduce((sum, { name }) => sum + Buffer.byteLength(name) + PART_BYTES, step.body.length)
}

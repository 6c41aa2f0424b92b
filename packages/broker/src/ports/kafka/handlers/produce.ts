/** Handles Produce on the partitions' leader. Every append waits for a majority, regardless of `acks`. */
import { type APIS, type DraftOf, KafkaError, type MessageOf } from '@millrace/kafka'
import { Permission, RecordSetSchema } from '@millrace/proto'
import { Condition, MillraceError } from '@millrace/record'
import { clearTimeout, performance, setTimeout, wallMs } from '@millrace/record/real-timers'
import type { AppendBatch, Partition } from '@millrace/topics'
import type { Hold } from '../../../access/allowance.ts'
import { appendCounted } from '../../../core/append/partition-append.ts'
import { ConnectionEnd, type HandlerOf, type KafkaCall } from '../kafka-call.ts'
import { type ErrorAnswer, errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import { appendBatchOf, conversionBytes, KeylessRecords, receivedBatch } from '../record-conversion.ts'
import { ITEM_COST_BYTES, WorkMeter } from '../work-meter.ts'
import { NamedTopics } from './named-topics.ts'

type Request = MessageOf<typeof APIS.produce.request>
type Answer = DraftOf<typeof APIS.produce.answer>
type PartitionAnswer = NonNullable<NonNullable<Answer['responses']>[number]['partitionResponses']>[number]
type PartitionData = Request['topicData'][number]['partitionData'][number]

/** Produce timeout if the request specifies none. */
const TIMEOUT_MS = 30_000
/** Maximum error messages per response. Further errors carry only their code. */
const MESSAGES_MAX = 100
/** Estimated memory of an append awaiting its commit, excluding its records. */
const APPEND_BYTES = 1_024
/**
 * CPU cost of a rejected batch, which may have been decompressed first. Counts towards the next yield to the event
 * loop.
 */
const UNPACK_COST_BYTES = 65_536

/** The batches of a connection are unpacked and proposed one after the other, and wait for their commits together. */
export const produce: HandlerOf<typeof APIS.produce> = async (call, request) => {
  const appends = new Appends(call, request)
  const turn = call.sequencer.take('produce')
  try {
    await turn.before
    await appends.proposeAll()
  } finally {
    turn.end()
  }
  await appends.untilAnswered()
  const { responses, firstError } = appends
  if (request.acks !== 0) return { responses }
  // With acks=0, closing the connection is the only way to make the client look for another leader.
  if (firstError !== undefined) throw new ConnectionEnd(`an append with acks=0 has failed: ${firstError.errorMessage}`)
  return undefined
}

type Reply = (answer: PartitionAnswer) => void

/** The appends of one request. */
class Appends {
  readonly responses: { readonly name: string; readonly partitionResponses: PartitionAnswer[] }[] = []
  firstError: ErrorAnswer | undefined
  readonly #call: KafkaCall
  readonly #request: Request
  readonly #topics: NamedTopics
  readonly #work: WorkMeter
  readonly #timeoutMs: number
  /**
   * Deadline for throttling waits. It precedes the client's timeout, so that a batch is not stored after the client has
   * resent it.
   */
  readonly #waitsUntilMs: number
  readonly #changed = new Condition()
  /** Once one batch is throttled, the request's later batches are rejected too, so that they cannot overtake it. */
  #throttled: unknown
  #unanswered = 0
  #errors = 0

  constructor(call: KafkaCall, request: Request) {
    this.#call = call
    this.#request = request
    this.#topics = new NamedTopics(call, Permission.APPEND)
    this.#work = call.work ?? new WorkMeter()
    this.#timeoutMs = request.timeoutMs > 0 ? request.timeoutMs : TIMEOUT_MS
    this.#waitsUntilMs = performance.now() + this.#timeoutMs / 2
  }

  async proposeAll(): Promise<void> {
    if (this.#call.access.isLimited) await this.#waitForLimits()
    for (const { name, partitionData } of this.#request.topicData) {
      const partitionResponses = new Array<PartitionAnswer>(partitionData.length)
      this.responses.push({ name, partitionResponses })
      for (const [at, data] of partitionData.entries()) {
        this.#unanswered++
        await this.#append(name, data, answer => {
          if (partitionResponses[at] !== undefined) return
          partitionResponses[at] = answer
          if (--this.#unanswered === 0) this.#changed.notify()
        })
        await this.#work.spend(ITEM_COST_BYTES)
      }
      await this.#work.spend(ITEM_COST_BYTES + name.length)
    }
  }

  untilAnswered(): Promise<unknown> | undefined {
    return this.#unanswered === 0 ? undefined : this.#changed.until(() => this.#unanswered === 0)
  }

  /**
   * Bounds how long a Produce waits for rate limits or memory. With acks=0, only a node shutdown ends the wait: the
   * client never retries, and may already have disconnected.
   */
  get #waitLimits(): { readonly ms?: number; readonly signal: AbortSignal } {
    const { node, signal } = this.#call
    if (this.#request.acks === 0) return { signal: node.context.stopping }
    return { ms: Math.max(0, this.#waitsUntilMs - performance.now()), signal }
  }

  async #waitForLimits(): Promise<void> {
    const { access } = this.#call
    const { ms = Number.POSITIVE_INFINITY, signal } = this.#waitLimits
    try {
      if (await access.waitForLimits(ms, signal)) return
      this.#throttled = new MillraceError('THROTTLED', `identity ${access.identity} has reached its limit on this node`)
    } catch (error) {
      this.#throttled = error
    }
  }

  /** Resolves when the batch is proposed or refused. */
  async #append(topic: string, { index, records }: PartitionData, reply: Reply): Promise<void> {
    const { access, node } = this.#call
    let hold: Hold | undefined
    try {
      if (this.#request.transactionalId !== null) throw NO_TRANSACTIONS
      if (records === null) throw NO_RECORDS
      const partition = await this.#topics.partition(topic, index)
      if (partition.core.halt !== undefined) throw partition.core.halt.error
      if (this.#throttled !== undefined) throw this.#throttled
      access.count(records.length)
      // Check the feature level even without a producer id: older nodes cannot read null header values or widely spread
      // timestamps.
      node.context.topics.consumers.kafka.assertSupported()
      const received = receivedBatch(records)
      hold = await this.#hold(conversionBytes(received))
      const notesCompression = node.context.topics.level.allows(RecordSetSchema.field.kafkaCompression)
      const needsKeys = node.context.topics.describe(topic).config.cleanupPolicy !== undefined
      const batch = await appendBatchOf(received, wallMs(), this.#work, notesCompression, needsKeys)
      hold?.resize(APPEND_BYTES + batch.payload.length)
      // The token may have been revoked during a wait.
      this.#topics.require(topic)
      this.#propose(partition, batch, hold, reply)
    } catch (error) {
      reply(this.#refusal(index, error))
      hold?.release()
      await this.#work.spend(hold === undefined ? (records?.length ?? 0) : UNPACK_COST_BYTES)
    }
  }

  async #hold(bytes: number): Promise<Hold | undefined> {
    try {
      return await this.#call.budget?.forBatch(bytes, this.#waitLimits)
    } catch (error) {
      this.#throttled = error
      throw error
    }
  }

  /** Proposes a batch. Its memory stays charged until it is stored or fails, even after the client's timeout. */
  #propose(partition: Partition, batch: AppendBatch, hold: Hold | undefined, reply: Reply): void {
    const index = partition.partition
    const late = (): void => reply(this.#refusal(index, LATE))
    const timer = setTimeout(late, this.#timeoutMs)
    const end = (answer: PartitionAnswer): void => {
      clearTimeout(timer)
      hold?.release()
      reply(answer)
    }
    appendCounted(this.#call.node.context, partition, batch, {
      stored: ({ baseOffset }) =>
        end({ index, errorCode: KafkaError.NONE, baseOffset, logStartOffset: partition.core.logStartOffset }),
      failed: error => end(this.#refusal(index, error)),
    })
  }

  #refusal(index: number, error: unknown): PartitionAnswer {
    const answer = errorAnswer(error)
    this.firstError ??= answer
    const errorMessage = ++this.#errors > MESSAGES_MAX ? null : answer.errorMessage
    const keyless = error instanceof KeylessRecords && errorMessage !== null ? error.indexes : []
    const recordErrors = keyless.map(batchIndex => ({ batchIndex, batchIndexErrorMessage: null }))
    return { index, baseOffset: -1, errorCode: answer.errorCode, errorMessage, recordErrors }
  }
}

const NO_TRANSACTIONS = new KafkaRefusal(
  KafkaError.INVALID_REQUEST,
  'transactions are not supported; use an idempotent producer',
)
const NO_RECORDS = new KafkaRefusal(KafkaError.INVALID_RECORD, 'there are no records')
const LATE = new KafkaRefusal(KafkaError.REQUEST_TIMED_OUT, 'no commit within the time limit')

/**
 * Batches key lookups into `Latest` calls. A lookup is sent immediately while few calls are in flight, and otherwise
 * joins the next batch. It never joins an in-flight call, so batching cannot make its result stale.
 */
import type { LatestResponse } from '@millrace/proto'
import { type ErrorCode, Fifo, LIMITS } from '@millrace/record'
import { rpcError } from '../transport/rpc-error.ts'

/** Maximum in-flight calls per topic and partition set. More calls would only delay each other. */
const CALLS_MAX = 4
/** A batch of lookups is full when its keys reach this size. */
const KEYS_BYTES = 65_536

/** Errors that a single key or record can cause. They must not fail the other lookups of a batch. */
const PER_KEY_ERRORS: readonly ErrorCode[] = ['INVALID_ARGUMENT', 'RANGE_DAMAGED', 'CORRUPT_BATCH']

export interface LatestQuery {
  readonly topic: string
  /** The expected topic id, or 0 for any topic with this name. */
  readonly topicId: number
  readonly key: Uint8Array
  /** Partitions to search. Empty means all. */
  readonly partitions: readonly number[]
  /** Whether to include the control records of streams. Default false. */
  readonly withControl?: boolean
}

interface LookUp extends PromiseWithResolvers<LatestResponse> {
  readonly query: LatestQuery
  /** Whether the caller has stopped waiting for the lookup. */
  readonly isOver: () => boolean
  readonly signal: AbortSignal | undefined
}

interface Queue {
  readonly waiting: Fifo<LookUp>
  calls: number
}

type Send = (first: LatestQuery, moreKeys: Uint8Array[], signal: AbortSignal) => Promise<LatestResponse>

export class LatestBatches {
  readonly #send: Send
  readonly #queues = new Map<string, Queue>()

  constructor(send: Send) {
    this.#send = send
  }

  /**
   * Queues one lookup attempt. The promise never settles if the caller stops waiting before it is sent. A batched call
   * is aborted once the signals of all its lookups have fired.
   */
  ask(query: LatestQuery, isOver: () => boolean, signal?: AbortSignal): Promise<LatestResponse> {
    const kind = `${query.topicId} ${query.partitions.join()} ${query.withControl === true} ${query.topic}`
    const queue = this.#queues.get(kind) ?? { waiting: new Fifo<LookUp>(), calls: 0 }
    const lookUp = { query, isOver, signal, ...Promise.withResolvers<LatestResponse>() }
    this.#queues.set(kind, queue)
    queue.waiting.push(lookUp)
    if (queue.calls < CALLS_MAX) void this.#drain(kind, queue)
    return lookUp.promise
  }

  async #drain(kind: string, queue: Queue): Promise<void> {
    queue.calls++
    while (queue.waiting.length > 0) await this.#answer(nextCall(queue.waiting))
    if (--queue.calls === 0) this.#queues.delete(kind)
  }

  /** Sends a batch of lookups and settles their promises. Never rejects. */
  async #answer(lookUps: readonly LookUp[]): Promise<void> {
    const open = lookUps.filter(({ isOver }) => !isOver())
    const [first, ...others] = open.map(({ query }) => query)
    if (first === undefined) return
    try {
      const moreKeys = others.map(({ key }) => key)
      const response = await untilAllAborted(open, signal => this.#send(first, moreKeys, signal))
      const answers = [response, ...response.more]
      for (const [at, answer] of answers.entries()) open[at]?.resolve(answer)
      // Large records may not all fit in one response, so request the rest again.
      await this.#answer(open.slice(answers.length))
    } catch (reason) {
      if (others.length > 0 && PER_KEY_ERRORS.includes(rpcError(reason, 'not-sent').code)) {
        for (const lookUp of open) await this.#answer([lookUp])
      } else {
        for (const { reject } of open) reject(reason)
      }
    }
  }
}

async function untilAllAborted<T>(lookUps: readonly LookUp[], call: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const signals = [...new Set(lookUps.map(({ signal }) => signal))]
  const all = new AbortController()
  const check = (): void => {
    if (signals.every(signal => signal?.aborted)) all.abort()
  }
  for (const signal of signals) signal?.addEventListener('abort', check)
  check()
  try {
    return await call(all.signal)
  } finally {
    for (const signal of signals) signal?.removeEventListener('abort', check)
  }
}

function nextCall(waiting: Fifo<LookUp>): readonly LookUp[] {
  const lookUps: LookUp[] = []
  for (let bytes = 0; waiting.length > 0 && lookUps.length < LIMITS.keysPerLookUpMax && bytes < KEYS_BYTES; ) {
    const lookUp = waiting.shift()!
    lookUps.push(lookUp)
    bytes += lookUp.query.key.length
  }
  return lookUps
}

/**
 * Gathers look-ups of keys into calls of `Latest`. A look-up is sent at once while few calls of its kind are under way, and
 * otherwise with all that have come meanwhile. It never joins a call that has begun, so its answer is as new as that of a call of
 * its own.
 */
import type { LatestResponse } from '@millrace/proto'
import { type ErrorCode, Fifo, LIMITS } from '@millrace/record'
import { rpcError } from '../transport/rpc-error.ts'

/** For each topic and choice of partitions. More would only make each other late. */
const CALLS_MAX = 4
/** A call takes no further key when its keys have this size. */
const KEYS_BYTES = 65_536

/** Errors that may be about one key or its record, and must not fail the others. */
const OF_ONE_KEY: readonly ErrorCode[] = ['INVALID_ARGUMENT', 'RANGE_DAMAGED', 'CORRUPT_BATCH']

export interface LatestQuestion {
  readonly topic: string
  /** 0: whichever topic has the name. */
  readonly topicId: number
  readonly key: Uint8Array
  /** Empty: all. */
  readonly partitions: readonly number[]
  /** Whether control records of streams count. Default false. */
  readonly withControl?: boolean
}

interface LookUp extends PromiseWithResolvers<LatestResponse> {
  readonly question: LatestQuestion
  /** Whether its caller has left. */
  readonly isOver: () => boolean
  readonly signal: AbortSignal | undefined
}

interface Queue {
  readonly waiting: Fifo<LookUp>
  calls: number
}

type Send = (first: LatestQuestion, moreKeys: Uint8Array[], signal: AbortSignal) => Promise<LatestResponse>

export class LatestBatches {
  readonly #send: Send
  readonly #queues = new Map<string, Queue>()

  constructor(send: Send) {
    this.#send = send
  }

  /** One attempt. It never ends if `isOver` holds before it is sent. A call ends when the signals of all in it have fired. */
  ask(question: LatestQuestion, isOver: () => boolean, signal?: AbortSignal): Promise<LatestResponse> {
    const kind = `${question.topicId} ${question.partitions.join()} ${question.withControl === true} ${question.topic}`
    const queue = this.#queues.get(kind) ?? { waiting: new Fifo<LookUp>(), calls: 0 }
    const lookUp = { question, isOver, signal, ...Promise.withResolvers<LatestResponse>() }
    this.#queues.set(kind, queue)
    queue.waiting.push(lookUp)
    if (queue.calls < CALLS_MAX) void this.#workOff(kind, queue)
    return lookUp.promise
  }

  async #workOff(kind: string, queue: Queue): Promise<void> {
    queue.calls++
    while (queue.waiting.length > 0) await this.#answer(nextCall(queue.waiting))
    if (--queue.calls === 0) this.#queues.delete(kind)
  }

  /** Never rejects. */
  async #answer(lookUps: readonly LookUp[]): Promise<void> {
    const open = lookUps.filter(({ isOver }) => !isOver())
    const [first, ...others] = open.map(({ question }) => question)
    if (first === undefined) return
    try {
      const moreKeys = others.map(({ key }) => key)
      const response = await untilAllAborted(open, signal => this.#send(first, moreKeys, signal))
      const answers = [response, ...response.more]
      for (const [at, answer] of answers.entries()) open[at]?.resolve(answer)
      // Large records do not all fit into one answer.
      await this.#answer(open.slice(answers.length))
    } catch (reason) {
      if (others.length > 0 && OF_ONE_KEY.includes(rpcError(reason, 'not-sent').code)) {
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
    bytes += lookUp.question.key.length
  }
  return lookUps
}

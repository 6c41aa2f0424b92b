/**
 * Paces the lookups of topics, so that a client with many topics does not overwhelm a slow cluster. A lookup's timeout starts
 * when it leaves the queue, and equal lookups that wait there become one.
 *
 * A lookup is a retry if its last attempt failed, or found a partition without a leader. Retries have their own queue, and
 * start twice as far apart as such attempts take. The slower the nodes are, the less of their time goes to retries.
 */
import { Semaphore } from '@millrace/record'
import { sleep } from '../base/cancellation.ts'
import { runningMs } from '../base/running-clock.ts'
import { isTransient, rpcError } from '../transport/rpc-error.ts'

const LOOKUPS_MAX = 16
const RETRIES_MAX = 8
const SPACING_MS_MAX = 500
/** The longest delay of a retry: half of the default time limit of calls. */
const DELAY_MS_MAX = 5_000

export class LookupQueue<T> {
  readonly #isSettled: (answer: T) => boolean
  readonly #lookups = new Semaphore(LOOKUPS_MAX)
  readonly #retries = new Semaphore(RETRIES_MAX)
  readonly #waiting = new Map<string, Promise<T>>()
  /** The keys whose next lookup is a retry. */
  readonly #unsettled = new Set<string>()
  /** A moving average, to which a settled retry contributes 0. */
  #spacingMs = 0
  #retriedMs = 0

  /** @param isSettled whether an answer gives its caller no reason to ask again */
  constructor(isSettled: (answer: T) => boolean) {
    this.#isSettled = isSettled
  }

  /** Resolves with the answer of a lookup with this key that has started after the call. */
  run(key: string, lookUp: () => Promise<T>): Promise<T> {
    const answer = this.#waiting.get(key) ?? this.#run(key, lookUp)
    this.#waiting.set(key, answer)
    return answer
  }

  async #run(key: string, lookUp: () => Promise<T>): Promise<T> {
    const isRetry = this.#unsettled.delete(key)
    if (isRetry) {
      const latestMs = runningMs() + DELAY_MS_MAX
      while (runningMs() < Math.min(this.#retriedMs + this.#spacingMs, latestMs))
        await sleep(Math.random() * this.#spacingMs)
      this.#retriedMs = runningMs()
    }
    const queue = isRetry ? this.#retries : this.#lookups
    await queue.take()
    this.#waiting.delete(key)
    const startedMs = runningMs()
    const end = (isSettled: boolean): void => {
      queue.release()
      if (!isSettled) this.#unsettled.add(key)
      const costMs = isSettled ? 0 : Math.min(2 * (runningMs() - startedMs), SPACING_MS_MAX)
      if (isRetry) this.#spacingMs += (costMs - this.#spacingMs) / 4
    }
    const answer = lookUp()
    answer.then(
      found => end(this.#isSettled(found)),
      (error: unknown) => end(!isTransient(rpcError(error, 'not-sent'))),
    )
    return await answer
  }
}

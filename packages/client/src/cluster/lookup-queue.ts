/**
 * Paces the lookups of topics, so that a client with many topics does not overwhelm a slow cluster. A lookup's timeout starts
 * when it leaves the queue.
 *
 * Retries also need a permit from a budget. A lookup that fails, or finds a partition without a leader, keeps its permit for a
 * multiple of its own duration. The slower the nodes are, the less of their time goes to retries.
 */
import { Semaphore } from '@millrace/record'
import { runningMs, timeLimit } from '../base/running-clock.ts'

const LOOKUPS_MAX = 16
const RETRIES_MAX = 8
const PAUSE_FACTOR = 16
const PAUSE_MS_MAX = 3_000

export class LookupQueue {
  readonly #lookups = new Semaphore(LOOKUPS_MAX)
  readonly #retries = new Semaphore(RETRIES_MAX)
  /** The topics whose last lookup did not find all leaders. */
  readonly #unsettled = new Set<string>()

  /** @param lookUp calls `settled` unless its caller is likely to try again */
  async run<T>(topic: string, lookUp: (settled: () => void) => Promise<T>): Promise<T> {
    const isRetry = this.#unsettled.has(topic)
    if (isRetry) await this.#retries.take()
    return await this.#lookups.run(async () => {
      const startedMs = runningMs()
      let factor = PAUSE_FACTOR
      try {
        return await lookUp(() => {
          factor = 0
        })
      } finally {
        this.#unsettled[factor > 0 ? 'add' : 'delete'](topic)
        const pauseMs = Math.min(factor * (runningMs() - startedMs), PAUSE_MS_MAX)
        if (isRetry) timeLimit(pauseMs, () => this.#retries.release(), { keepsAlive: false })
      }
    })
  }
}

/**
 * A condition variable: lets tasks wait for records, free capacity, a response, and the like.
 *
 *     await arrived.until(() => queue.length > 0, { signal })
 *     // and where the queue grows:
 *     arrived.notify()
 *
 * Each wait ends once, on its condition, timeout or signal, and leaves no timer or listener behind. A wait whose
 * condition already holds still yields to the event loop, so that a loop without progress cannot block the process. If
 * that is too slow, check the condition before waiting.
 */
import { clearTimeout, nextTurn, setTimeout } from './real-timers.ts'

export interface WaitLimits {
  /** Timeout in milliseconds. Default: none. */
  readonly ms?: number
  readonly signal?: AbortSignal | undefined
}

export class Condition {
  /** One callback per waiter, which rechecks its condition. */
  readonly #waiting = new Set<() => void>()

  /** Makes all waiters recheck their conditions. Nearly free without waiters. */
  readonly notify = (): void => {
    for (const check of this.#waiting) check()
  }

  /**
   * Resolves when `holds()` is true, which is checked at each `notify`, or on timeout or abort.
   *
   * @param holds must be fast and free of side effects
   * @returns whether the condition holds
   */
  until(holds: () => boolean, { ms, signal }: WaitLimits = {}): Promise<boolean> {
    if (holds() || signal?.aborted === true) return nextTurn().then(holds)
    return new Promise(resolve => {
      const end = (): void => {
        this.#waiting.delete(check)
        clearTimeout(timer)
        signal?.removeEventListener('abort', end)
        resolve(holds())
      }
      const check = (): void => {
        if (holds()) end()
      }
      this.#waiting.add(check)
      const timer = ms === undefined ? undefined : setTimeout(end, ms)
      signal?.addEventListener('abort', end, { once: true })
    })
  }
}

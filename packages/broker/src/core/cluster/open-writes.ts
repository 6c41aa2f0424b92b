/**
 * Tracks the client writes in flight on this node. Shutdown waits for them, because a caller without a definite outcome
 * would retry a write that is already stored.
 */
import { Condition, MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { within } from '../../base/support/timing.ts'

export class OpenWrites {
  /** Set just before Raft stops. From then on, this node's view of leaders and connections is no longer meaningful. */
  isNodeStopping = false
  readonly #nodeId: number
  /** The reject function of each write in flight. */
  readonly #open = new Set<(error: unknown) => void>()
  readonly #ended = new Condition()
  #begun = 0
  #isCutOff = false

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  /**
   * Runs and tracks a write.
   * @throws MillraceError SHUTTING_DOWN if shutdown can no longer wait for it
   */
  run<T>(write: () => Promise<T>): Promise<T> {
    if (this.#isCutOff)
      return Promise.reject(
        new MillraceError('SHUTTING_DOWN', `node ${this.#nodeId} is stopping; send it again, to any node`),
      )
    const written = write()
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const end = (): void => {
      this.#open.delete(reject)
      if (this.#open.size === 0) this.#ended.notify()
    }
    this.#begun++
    this.#open.add(reject)
    written.then(resolve, reject)
    written.then(end, end)
    return promise
  }

  /**
   * Waits at shutdown for the writes in flight, including those that start during the wait. Resolves `answerMs` after
   * the last write ends, or earlier if the ports have closed. Writes still in flight after `limitMs` fail with outcome
   * `unknown`.
   */
  async finish(portsClosed: Promise<void>, { limitMs, answerMs }: FinishLimits): Promise<void> {
    const timer = setTimeout(() => this.#cutOff(), limitMs)
    let begun: number
    do {
      await this.#ended.until(() => this.#open.size === 0)
      begun = this.#begun
      await within(answerMs, portsClosed)
    } while (this.#begun !== begun)
    clearTimeout(timer)
    this.#cutOff()
  }

  #cutOff(): void {
    this.#isCutOff = true
    const message = `node ${this.#nodeId} stopped before it knew whether the write is committed`
    for (const reject of this.#open) reject(new MillraceError('SHUTTING_DOWN', message, { outcome: 'unknown' }))
    this.#open.clear()
    this.#ended.notify()
  }
}

interface FinishLimits {
  readonly limitMs: number
  readonly answerMs: number
}

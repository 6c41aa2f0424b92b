/**
 * The writes that this node has begun for its callers. A node that stops waits for them, because a caller that hears nothing
 * certain about a stored write repeats it.
 */
import { Condition, MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { within } from '../../base/support/timing.ts'

export class OpenWrites {
  /** Set before Raft stops. From then on, what this node knows of leaders and connections says nothing about other nodes. */
  isNodeStopping = false
  readonly #nodeId: number
  /** Rejects the promise of each open write. */
  readonly #open = new Set<(error: unknown) => void>()
  readonly #ended = new Condition()
  #begun = 0
  #isCutOff = false

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  /** @throws what `write` throws; MillraceError SHUTTING_DOWN if the stop cannot wait any longer */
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
   * Resolves when the last write has had `answerMs` for its answer, or earlier when the ports have closed. Requests that had
   * arrived before may still begin writes. Writes that are open after `limitMs` fail with the outcome `unknown`.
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

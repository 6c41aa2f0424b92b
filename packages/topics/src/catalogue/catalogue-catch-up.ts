/**
 * Waits until this node's replica of the catalogue is current, however long the catalogue has no leader. All waiters share one
 * read at a time, so a thousand partitions that elect leaders cost no more than one.
 */
import type { Clock, NodeEvent } from '@millrace/raft-node'

const RETRY_MS = 50
/** A warning is logged if catching up with the catalogue takes this long. Longer than an election takes. */
const WARN_AFTER_MS = 10_000

export class CatalogueCatchUp {
  readonly #clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly #waitCatalogue: () => Promise<void>
  readonly #log: (event: NodeEvent) => void
  readonly #waiters: (() => void)[] = []
  #isRunning = false
  #isStopped = false
  #timer: { cancel(): void } | undefined
  /** Ends the pause before the next read. */
  #wake: (() => void) | undefined

  /** @param waitCatalogue resolves when this node has applied everything that was committed before the call */
  constructor(
    clock: Pick<Clock, 'setTimer' | 'monotonicMs'>,
    waitCatalogue: () => Promise<void>,
    log: (event: NodeEvent) => void,
  ) {
    this.#clock = clock
    this.#waitCatalogue = waitCatalogue
    this.#log = log
  }

  /** Calls `done` once, in a later microtask or turn, when this node has everything that was committed before the call. */
  whenCurrent(done: () => void): void {
    this.#waiters.push(done)
    // A new waiter gets a read at once: an earlier one may have failed before the catalogue had its first leader.
    if (this.#isRunning) this.#wake?.()
    else void this.#run()
  }

  /** Stops retrying. Pending waiters are never called. */
  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    let warnAtMs = this.#clock.monotonicMs() + WARN_AFTER_MS
    while (this.#waiters.length > 0 && !this.#isStopped) {
      const covered = this.#waiters.length
      const problem = await this.#waitCatalogue().then(() => undefined, String)
      if (this.#isStopped) return
      if (problem === undefined) {
        warnAtMs = this.#clock.monotonicMs() + WARN_AFTER_MS
        for (const done of this.#waiters.splice(0, covered)) done()
        continue
      }
      if (this.#clock.monotonicMs() >= warnAtMs) {
        warnAtMs = Number.POSITIVE_INFINITY
        const effect =
          'its retention waits, and partitions that it has begun to lead hand out no records and take no records with id or partOf, or none if it has restarted since'
        this.#log({ level: 'warn', message: `this node cannot catch up with the catalogue, so ${effect}: ${problem}` })
      }
      if (this.#waiters.length === covered) await this.#pause()
    }
    this.#isRunning = false
  }

  async #pause(): Promise<void> {
    await new Promise<void>(resolve => {
      this.#wake = resolve
      this.#timer = this.#clock.setTimer(RETRY_MS, resolve)
    })
    this.#timer?.cancel()
  }
}

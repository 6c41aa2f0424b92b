/**
 * Whether this node is in touch with the leader of the catalogue. Without it, a node would not learn that an identity was
 * revoked, so it must not trust what it knows about identities.
 */
import { clearTimeout, performance, setTimeout } from '@millrace/record/real-timers'
import { within } from '../base/support/timing.ts'

export interface ContactTiming {
  /** A revoked identity is refused everywhere after this time, also by nodes that are cut off. */
  readonly trustedMs: number
  readonly intervalMs: number
}

const TIMING: ContactTiming = { trustedMs: 10_000, intervalMs: 1_000 }
/** Before the first answer: a node that starts has no leader yet. */
const FIRST_INTERVAL_MS = 50
const ANSWER_TIMEOUT_MS = 2_000

export class CatalogueContact {
  /** Resolves with the first answer of the leader. */
  readonly established: Promise<void>
  readonly #waitCatalogue: () => Promise<void>
  readonly #establish: () => void
  readonly #timing: ContactTiming
  /** The question that the leader has not answered yet, and the one that follows it. */
  #asked: Promise<boolean> = Promise.resolve(true)
  #next: Promise<boolean> | undefined
  #confirmedMs = Number.NEGATIVE_INFINITY
  #timer: NodeJS.Timeout | undefined
  #closed = false

  /** @param waitCatalogue resolves when this node has everything that was committed at the time of the call */
  constructor(waitCatalogue: () => Promise<void>, timing: ContactTiming = TIMING) {
    this.#timing = timing
    const { promise, resolve } = Promise.withResolvers<void>()
    this.established = promise
    this.#establish = resolve
    this.#waitCatalogue = waitCatalogue
  }

  /** Whether this node's catalogue was current within the last 10 s. */
  get isCurrent(): boolean {
    return performance.now() - this.#confirmedMs < this.#timing.trustedMs
  }

  /**
   * Resolves when this node knows all identities that existed at the time of the call; with false if the leader does not
   * answer. However many callers wait, the leader gets one question at a time.
   */
  refresh(): Promise<boolean> {
    this.#next ??= this.#asked.then(() => {
      this.#next = undefined
      this.#asked = within(ANSWER_TIMEOUT_MS, this.#waitCatalogue())
      return this.#asked
    })
    return this.#next
  }

  /** Asks the leader every second. Never rejects. */
  async watch(): Promise<void> {
    const askedMs = performance.now()
    if (await this.refresh()) {
      this.#confirmedMs = askedMs
      this.#establish()
    }
    if (this.#closed) return
    const waitMs = Number.isFinite(this.#confirmedMs) ? this.#timing.intervalMs : FIRST_INTERVAL_MS
    this.#timer = setTimeout(() => void this.watch(), waitMs)
  }

  close(): void {
    this.#closed = true
    clearTimeout(this.#timer)
  }
}

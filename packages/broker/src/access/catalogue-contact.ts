/**
 * Tracks this node's contact with the catalogue leader. Without contact it could miss a revocation, so it must not
 * trust its copy of the identities.
 */
import { clearTimeout, performance, setTimeout } from '@millrace/record/real-timers'
import { within } from '../base/support/timing.ts'

export interface ContactTiming {
  /**
   * How long the local catalogue is trusted after the last contact. This bounds how long a partitioned node accepts a
   * revoked identity.
   */
  readonly trustedMs: number
  readonly intervalMs: number
}

const TIMING: ContactTiming = { trustedMs: 10_000, intervalMs: 1_000 }
/** Polling interval until the catalogue leader first responds; a starting node knows no leader yet. */
const FIRST_INTERVAL_MS = 50
const ANSWER_TIMEOUT_MS = 2_000

export class CatalogueContact {
  /** Resolves when the catalogue leader first responds. */
  readonly established: Promise<void>
  readonly #waitCatalogue: () => Promise<void>
  readonly #establish: () => void
  readonly #timing: ContactTiming
  /** The request in flight to catch up with the catalogue leader, and the one queued behind it. */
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
   * Resolves to true once this node knows all identities that existed at the time of the call, or to false on timeout.
   * Concurrent callers share requests, with at most one in flight.
   */
  refresh(): Promise<boolean> {
    this.#next ??= this.#asked.then(() => {
      this.#next = undefined
      this.#asked = within(ANSWER_TIMEOUT_MS, this.#confirm())
      return this.#asked
    })
    return this.#next
  }

  /** Polls the catalogue leader every second. Never rejects. */
  async watch(): Promise<void> {
    await this.refresh()
    if (this.#closed) return
    const waitMs = Number.isFinite(this.#confirmedMs) ? this.#timing.intervalMs : FIRST_INTERVAL_MS
    this.#timer = setTimeout(() => void this.watch(), waitMs)
  }

  /** An answer counts even if it comes after the timeout, as on an overloaded node: it proves the time of the request. */
  async #confirm(): Promise<void> {
    const askedMs = performance.now()
    await this.#waitCatalogue()
    this.#confirmedMs = Math.max(this.#confirmedMs, askedMs)
    this.#establish()
  }

  close(): void {
    this.#closed = true
    clearTimeout(this.#timer)
  }
}

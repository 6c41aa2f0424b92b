/**
 * The clock for leader leases. On Linux, CLOCK_MONOTONIC stops while the machine is suspended, but the voters' clocks
 * continue: they may have elected another leader by the time this node wakes. The wall clock includes the suspension,
 * at least once it has been corrected.
 *
 * So when the two clocks diverge, the remaining lease time is unknown and all earlier leases expire. If the wall clock
 * was merely corrected, that costs one round of heartbeats.
 *
 * The boot-time clock is no alternative: Node reads it from a file (`os.uptime`), which takes longer than a lease read.
 */
import type { Clock } from './clock.ts'

export class LeaseClock {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>
  readonly #leaseMs: number
  /**
   * Tolerated divergence of wall clock and monotonic clock: less than a lease's margin for clock drift
   * (lease-duration.ts), and more than a busy machine takes to read both.
   */
  readonly #movedMaxMs: number
  /** Wall clock minus monotonic clock. */
  #apartMs: number
  #skippedMs = 0

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>, leaseMs: number) {
    this.#clock = clock
    this.#leaseMs = leaseMs
    this.#movedMaxMs = leaseMs / 8
    this.#apartMs = clock.wallMs() - clock.monotonicMs()
  }

  /** The lease clock in milliseconds. Never decreases. */
  nowMs(): number {
    const monotonicMs = this.#clock.monotonicMs()
    const apartMs = this.#clock.wallMs() - monotonicMs
    if (Math.abs(apartMs - this.#apartMs) > this.#movedMaxMs) {
      this.#apartMs = apartMs
      this.#skippedMs += this.#leaseMs
    }
    return monotonicMs + this.#skippedMs
  }
}

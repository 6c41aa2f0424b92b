/**
 * The time of day that a node uses for timestamps and retention. It is the node's own clock, unless that is in doubt.
 * Then it is the median clock of the cluster, or the last trusted time plus the time that has passed since.
 *
 * Three sources detect a wrong clock:
 * - The monotonic clock cannot be set, so the next reading notices when the time of day was changed.
 * - The uptime of the machine also counts while the machine is suspended, which tells a suspended machine from a
 *   changed clock.
 * - The clocks of the other nodes decide which clock is right. Without an answer from them, a node trusts its own clock
 *   again after a while.
 */
import type { Clock } from '@millrace/raft-node'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'

export interface NodeClocks extends Pick<Clock, 'wallMs' | 'monotonicMs'> {
  /**
   * Uptime of the machine in milliseconds, including the time in which it was suspended. Default: the monotonic clock.
   */
  uptimeMs?(): number
}

/**
 * A clock that was changed, and that no other node contradicts, is trusted again after this time. It may be corrected
 * before.
 */
const TRUST_AGAIN_MS = 10_000

export class ClusterTime {
  readonly #clocks: NodeClocks
  /** Trusted time of day minus the monotonic clock. */
  #trustedOffsetMs: number
  /** Trusted time of day minus this node's time of day; 0 while this node's clock is trusted. */
  #correctionMs = 0
  #uptimeOffsetMs: number
  /** Monotonic time at which the wall clock jumped; undefined once it is known which clock is right. */
  #movedAtMs: number | undefined
  #doubt: string | undefined
  #isKnown = true
  /** The slowest wall clock among this node and the responding peers, as an offset from the monotonic clock. */
  #slowestOffsetMs = Number.NEGATIVE_INFINITY
  #isCompared = false

  constructor(clocks: NodeClocks) {
    this.#clocks = clocks
    this.#trustedOffsetMs = clocks.wallMs() - clocks.monotonicMs()
    this.#uptimeOffsetMs = this.#uptimeMs() - clocks.monotonicMs()
  }

  /** Whole milliseconds since 1970. May go back, like any time of day. */
  wallMs(): number {
    return Math.floor(this.#wallMs())
  }

  /** The unrounded time: the monotonic clock and the skews of peers have sub-millisecond precision. */
  #wallMs(): number {
    const monotonicMs = this.#clocks.monotonicMs()
    const wallMs = this.#clocks.wallMs() + this.#correctionMs
    const trustedMs = monotonicMs + this.#trustedOffsetMs
    if (isNear(wallMs, trustedMs)) {
      this.#trustedOffsetMs = wallMs - monotonicMs
      this.#movedAtMs = undefined
      return wallMs
    }
    if (this.#movedAtMs !== undefined) return trustedMs
    const uptimeOffsetMs = this.#uptimeMs() - monotonicMs
    const suspendedMs = uptimeOffsetMs - this.#uptimeOffsetMs
    this.#uptimeOffsetMs = uptimeOffsetMs
    this.#trustedOffsetMs += suspendedMs
    if (isNear(wallMs, trustedMs + suspendedMs)) return wallMs
    this.#movedAtMs = monotonicMs
    return trustedMs + suspendedMs
  }

  /** Why this node's clock is not trusted; undefined while it is. */
  get doubt(): string | undefined {
    return this.#doubt
  }

  /** False while the clocks of the cluster disagree and no time has a majority. */
  get isKnown(): boolean {
    return this.#isKnown
  }

  /**
   * The time up to which scheduled work is due, in whole milliseconds since 1970. Never early, whichever clock is
   * wrong.
   *
   * @param isAlone whether the cluster has no other node
   * @returns undefined before the first clock comparison with another node
   */
  dueMs(isAlone: boolean): number | undefined {
    if (!this.#isCompared && !isAlone) return undefined
    const nowMs = this.wallMs()
    return this.#isKnown ? nowMs : Math.min(nowMs, Math.floor(this.#clocks.monotonicMs() + this.#slowestOffsetMs))
  }

  /** @param peerSkewsMs how far the clock of each node that answered is ahead of this node's */
  compare(peerSkewsMs: readonly number[]): void {
    // Reading the time detects a clock jump.
    this.#wallMs()
    const clocks = [0, ...peerSkewsMs]
    const offMs = medianFurthestFromZero(clocks)
    // If no peer reported its time, the result of the last clock comparison stands.
    if (peerSkewsMs.length > 0) {
      this.#isCompared = true
      this.#isKnown = clocks.filter(skewMs => isNear(skewMs, offMs)).length * 2 > clocks.length
      this.#slowestOffsetMs = this.#clocks.wallMs() - this.#clocks.monotonicMs() + Math.min(...clocks)
    }
    if (!isNear(offMs, 0)) {
      this.#doubt = `is off by ${seconds(-offMs)} s from the clocks of the cluster`
      if (this.#isKnown) this.#trust(offMs)
      return
    }
    const isAlone = peerSkewsMs.length === 0
    const movedForMs = this.#clocks.monotonicMs() - (this.#movedAtMs ?? Number.POSITIVE_INFINITY)
    // If no peer responds, keep the last verdict on this node's clock. After a clock jump, wait a while before trusting
    // the new time, in case it is corrected.
    if (isAlone && movedForMs < TRUST_AGAIN_MS) return
    this.#doubt = undefined
    if (this.#isKnown) this.#trust(0)
  }

  #trust(offMs: number): void {
    this.#correctionMs = offMs
    this.#trustedOffsetMs = this.#clocks.wallMs() + offMs - this.#clocks.monotonicMs()
    this.#movedAtMs = undefined
  }

  #uptimeMs(): number {
    return this.#clocks.uptimeMs?.() ?? this.#clocks.monotonicMs()
  }
}

/** Whether two times are so close that the clocks count as equal. */
export function isNear(aMs: number, bMs: number): boolean {
  return Math.abs(aMs - bMs) <= TOPIC_LIMITS.clockSkewMaxMs
}

/**
 * The median. Of two middle values it is the one further from 0, so that of two clocks that disagree neither is
 * trusted.
 */
function medianFurthestFromZero(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const low = sorted[Math.floor((sorted.length - 1) / 2)]!
  const high = sorted[Math.ceil((sorted.length - 1) / 2)]!
  return Math.abs(low) > Math.abs(high) ? low : high
}

function seconds(ms: number): number {
  return Math.round(ms / 1_000)
}

/**
 * Notices that a node is *late*: its timer keeps missing ticks, because the process is overloaded or throttled. Elections
 * would only add to that load, so a late node has longer timeouts, and lets its urgent Raft groups elect first.
 */
import type { Clock } from '../base/clock.ts'
import { electionTicksOf, type NodeTiming } from '../base/timing.ts'

/** A node is late for this multiple of the time that it has missed. One stall counts as one heartbeat interval at most. */
const LATE_FACTOR = 3
/** The bounds of that period, in heartbeat intervals. A shorter one is ignored. */
const LATE_TICKS_MIN = 4
const LATE_TICKS_MAX = 64
/** The election timeouts after which the other Raft groups stop waiting for an urgent one. */
const HOLD_TIMEOUTS_MAX = 20
const TICKS_PER_BATCH_MAX = 3

/** The ticks that may be coalesced. They span at most a third of an election timeout, so that two heartbeats may be lost. */
export function ticksPerBatchOf(timing: Required<NodeTiming>): number {
  return Math.max(1, Math.min(TICKS_PER_BATCH_MAX, Math.floor(electionTicksOf(timing) / 3)))
}

export class Lateness {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #timing: Required<NodeTiming>
  #isLate = false
  /** The time without a miss after which the node is no longer late. */
  #leftMs = 0
  #observedMs = Number.NEGATIVE_INFINITY
  /** When this node was first late during the running election of an urgent Raft group. */
  #holdsSinceMs: number | undefined

  constructor(clock: Pick<Clock, 'monotonicMs'>, timing: Required<NodeTiming>) {
    this.#clock = clock
    this.#timing = timing
  }

  get isLate(): boolean {
    return this.#isLate
  }

  /** The factor by which timeouts are longer. A late node ticks once in the time of a batch. */
  get slowdown(): number {
    return this.#isLate ? ticksPerBatchOf(this.#timing) : 1
  }

  /** The shortest election timeout at present. */
  get timeoutMs(): number {
    return this.slowdown * this.#timing.electionTimeoutMinMs
  }

  /** Whether only urgent Raft groups may campaign. */
  get holdsElections(): boolean {
    if (!this.#isLate || this.#holdsSinceMs === undefined) return false
    return this.#clock.monotonicMs() - this.#holdsSinceMs < HOLD_TIMEOUTS_MAX * this.#timing.electionTimeoutMinMs
  }

  /** Call whenever the timer has fired. @param missedMs the time for which no ticks are replayed */
  observe(missedMs: number): void {
    const { heartbeatMs } = this.#timing
    const nowMs = this.#clock.monotonicMs()
    const punctualMs = Math.max(0, nowMs - this.#observedMs - missedMs)
    const leftMs = Math.max(0, this.#leftMs - punctualMs) + LATE_FACTOR * Math.min(missedMs, heartbeatMs)
    this.#observedMs = nowMs
    this.#leftMs = Math.min(leftMs, LATE_TICKS_MAX * heartbeatMs)
    this.#isLate = leftMs > (this.#isLate ? 0 : LATE_TICKS_MIN * heartbeatMs)
  }

  /** @param isElecting whether an urgent Raft group has no leader, or uncommitted entries such as its leader's first */
  observeUrgent(isElecting: boolean): void {
    if (!isElecting) this.#holdsSinceMs = undefined
    else if (this.#isLate) this.#holdsSinceMs ??= this.#clock.monotonicMs()
  }
}

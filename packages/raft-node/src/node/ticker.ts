/**
 * The single timer that ticks all Raft groups. Active groups are spread over a few phases, so that their heartbeats and
 * timeouts do not all fall into one turn; the groups of a phase share one message per peer. Empty phases are skipped,
 * so a node whose groups are all quiescent wakes once per tick.
 *
 * When many groups are active, each gets its ticks in batches and sends one heartbeat per batch. Otherwise heartbeats
 * alone would saturate a node on which every group has an append in flight, which slows the appends and so prevents
 * quiescence. Groups with lease reads always tick singly, since voters use ticks to time how long they refuse votes.
 *
 * Ticks missed during a process stall are not replayed, so that the stall does not depose a leader. Only the tick after
 * a late one can be early, so any `n` single ticks take at least `n` − 2 intervals.
 *
 * On a late node (lateness.ts), a cycle of phases could take longer than its peers' timeouts. So it gives all groups without
 * leases one tick together, whenever the time of a batch has passed.
 */

import type { Clock } from '../base/clock.ts'
import type { Lateness } from '../consensus/lateness.ts'
import { BEAT_TICKS_MAX } from '../peers/quiet-peers.ts'
import type { GroupReplica } from '../replica/group-replica.ts'

export const TICK_PHASES = 4
const ALL_PHASES = (1 << TICK_PHASES) - 1
/** With more active Raft groups than this, ticks are batched. */
export const GROUPS_TICKED_SINGLY_MAX = 32

export interface TickerOptions {
  readonly clock: Clock
  readonly lateness: Pick<Lateness, 'isLate' | 'observe'>
  /** The tick interval in milliseconds. */
  readonly tickMs: number
  /** Ticks per batch when many Raft groups are active: a positive integer. */
  readonly ticksPerBatch: number
  /** Number of active Raft groups above which ticks are batched. Default: `GROUPS_TICKED_SINGLY_MAX`. */
  readonly groupsTickedSinglyMax?: number | undefined
  /** The replicas that are not quiescent. */
  readonly replicas: ReadonlySet<GroupReplica>
  /** Called once per tick on behalf of all quiescent Raft groups. */
  readonly quietTick: () => void
  /** Called between the ticks of a late node, so that its peers leave these groups quiescent. */
  readonly quietBeat: () => void
  /** Called whenever the timer fires, before any replica is ticked. */
  readonly beforeTicks: () => void
  readonly mayTick: (replica: GroupReplica) => boolean
}

export class Ticker {
  readonly #options: TickerOptions
  #timer: { cancel(): void } | undefined
  /** The timer's current phase (subdivision of a tick) within a cycle of `ticksPerBatch` ticks. */
  #phase = 0
  /** Number of ticks that each Raft group currently gets at once. Changes only after all groups have had theirs. */
  #batchSize = 1
  /** Number of phases (subdivisions of a tick) by which the timer advances when it next fires. */
  #steps = 1
  #dueMs: number
  /** The times of the next tick and of the next node-level heartbeat. Undefined unless the node is late. */
  #late: { tickAtMs: number; beatAtMs: number } | undefined

  constructor(options: TickerOptions) {
    this.#options = options
    this.#dueMs = options.clock.monotonicMs()
  }

  start(): void {
    const { clock, tickMs, lateness } = this.#options
    const nowMs = clock.monotonicMs()
    this.#steps = this.#stepsToNext()
    const plannedMs = this.#dueMs + (this.#steps * tickMs) / TICK_PHASES
    this.#dueMs = Math.max(nowMs, plannedMs)
    lateness.observe(this.#dueMs - plannedMs)
    if (lateness.isLate) this.#late ??= { tickAtMs: nowMs, beatAtMs: nowMs }
    this.#timer = clock.setTimer(this.#dueMs - nowMs, () => this.#fire())
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #fire(): void {
    const {
      replicas,
      ticksPerBatch,
      groupsTickedSinglyMax = GROUPS_TICKED_SINGLY_MAX,
      beforeTicks,
      mayTick,
      quietTick,
    } = this.#options
    this.#phase = (this.#phase + this.#steps) % (TICK_PHASES * ticksPerBatch)
    if (this.#phase === 0) this.#batchSize = replicas.size > groupsTickedSinglyMax ? ticksPerBatch : 1
    beforeTicks()
    for (const replica of replicas) {
      const ticks = replica.leased ? 1 : this.#batchSize
      const phases = TICK_PHASES * ticks
      const isDue = replica.group % phases === this.#phase % phases && (replica.leased || this.#late === undefined)
      if (isDue && mayTick(replica)) replica.tick(ticks)
    }
    if (this.#late !== undefined) this.#tickLate(this.#late)
    else if (this.#phase % TICK_PHASES === 0) quietTick()
    this.start()
  }

  #tickLate(late: { tickAtMs: number; beatAtMs: number }): void {
    const { clock, lateness, tickMs, ticksPerBatch, replicas, mayTick, quietTick, quietBeat } = this.#options
    const nowMs = clock.monotonicMs()
    if (nowMs >= late.tickAtMs) {
      late.tickAtMs = nowMs + ticksPerBatch * tickMs
      for (const replica of replicas) if (!replica.leased && mayTick(replica)) replica.tick(1)
      quietTick()
      // The phases resume right after a tick, so that no heartbeat is left out.
      if (!lateness.isLate) this.#late = undefined
    }
    if (nowMs >= late.beatAtMs) {
      late.beatAtMs = nowMs + BEAT_TICKS_MAX * tickMs
      quietBeat()
    }
  }

  /**
   * Number of phases (subdivisions of a tick) until the next one with an active Raft group. Phase 0 is never skipped,
   * so a group that wakes during a skipped phase is at most one tick late.
   */
  #stepsToNext(): number {
    let phases = 1
    for (const { group } of this.#options.replicas) {
      phases |= 1 << (group % TICK_PHASES)
      if (phases === ALL_PHASES) break
    }
    let steps = 1
    while ((phases & (1 << ((this.#phase + steps) % TICK_PHASES))) === 0) steps++
    return steps
  }
}

/**
 * Decides which per-partition `idle` messages a ReadPartitions call sends. One is enough as a heartbeat. In a read by
 * key they also advance the reader's positions, which is needed less often: with thousands of readers, one message per
 * partition and idle interval would keep a node busy.
 */
import type { Idle } from '@millrace/proto'

/**
 * A reader by key whose partition has advanced without matching records is sent the new offset after at most this many
 * heartbeat intervals.
 */
const STALE_PERIODS_MAX = 12

interface SentPosition {
  readonly offset: number
  readonly atMs: number
}

export class IdleFilter {
  readonly #idleMs: number
  readonly #logStartOf: ((partition: number) => number | undefined) | undefined
  readonly #sent = new Map<number, SentPosition>()
  #quietSinceMs: number

  /**
   * @param logStartOf set only for reads by key; returns a partition's log start, or undefined without a local replica
   */
  constructor(idleMs: number, nowMs: number, logStartOf?: (partition: number) => number | undefined) {
    this.#idleMs = idleMs
    this.#quietSinceMs = nowMs
    this.#logStartOf = logStartOf
  }

  /**
   * Records that a message was sent to the reader.
   * @param offset the position that the message reported, if any
   */
  sent(partition: number, offset: number | undefined, nowMs: number): void {
    this.#quietSinceMs = nowMs
    if (offset !== undefined) this.#sent.set(partition, { offset, atMs: nowMs })
  }

  isNeeded(partition: number, idle: Pick<Idle, 'nextOffset'>, nowMs: number): boolean {
    const quietMs = nowMs - this.#quietSinceMs
    if (this.#logStartOf === undefined) return quietMs >= this.#idleMs
    // Send a heartbeat after only half the idle interval: reads by key share a timer, which may tick a little early.
    if (quietMs >= this.#idleMs / 2) return true
    const offset = Number(idle.nextOffset)
    const sent = this.#sent.get(partition)
    if (sent === undefined || offset <= sent.offset) return false
    if (nowMs - sent.atMs >= Math.min(STALE_PERIODS_MAX, this.#sent.size) * this.#idleMs) return true
    const logStart = this.#logStartOf(partition)
    // Send the reader a newer offset if its last one is in the older half of the log, which may soon be trimmed.
    return logStart === undefined || sent.offset - logStart <= offset - sent.offset
  }
}

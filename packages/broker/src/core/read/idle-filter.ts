/**
 * Decides which `idle` messages of its partitions a ReadPartitions call sends. One is enough to show that the stream is alive.
 * In a read by key they also move the reader's positions, which is needed less often: with thousands of readers, a message
 * for each partition and each idle time would keep a node busy.
 */
import type { Idle } from '@millrace/proto'

/** For how many idle times a reader may be left with an old position, while that is far from the log start. */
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

  /** @param logStartOf only for reads by key; returns undefined if this node has no replica of the partition */
  constructor(idleMs: number, nowMs: number, logStartOf?: (partition: number) => number | undefined) {
    this.#idleMs = idleMs
    this.#quietSinceMs = nowMs
    this.#logStartOf = logStartOf
  }

  /** Notes that the reader has taken a message. @param offset the position that it told, if any */
  sent(partition: number, offset: number | undefined, nowMs: number): void {
    this.#quietSinceMs = nowMs
    if (offset !== undefined) this.#sent.set(partition, { offset, atMs: nowMs })
  }

  isNeeded(partition: number, idle: Pick<Idle, 'nextOffset'>, nowMs: number): boolean {
    const quietMs = nowMs - this.#quietSinceMs
    if (this.#logStartOf === undefined) return quietMs >= this.#idleMs
    // Partitions that are read by key become idle at the ticks of one timer, which may be a little early.
    if (quietMs >= this.#idleMs / 2) return true
    const offset = Number(idle.nextOffset)
    const sent = this.#sent.get(partition)
    if (sent === undefined || offset <= sent.offset) return false
    if (nowMs - sent.atMs >= Math.min(STALE_PERIODS_MAX, this.#sent.size) * this.#idleMs) return true
    const logStart = this.#logStartOf(partition)
    // In the older half of the log, a position may soon be trimmed.
    return logStart === undefined || sent.offset - logStart <= offset - sent.offset
  }
}

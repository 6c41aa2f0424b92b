/**
 * Timestamps order a key's records across partitions. If an append is acknowledged within the millisecond of its
 * timestamp, the key's next record could get the same timestamp in another partition, so it is delayed.
 */
import type { Clock } from '@millrace/raft-node'
import { invariants, recordSetIndex } from '@millrace/record'
import type { AppendBatch, AppendDone } from '../../partition/partition.ts'

/** A timer of 1 ms can fire within the same millisecond. */
const WAIT_MS = 2

/**
 * A node's appends that were acknowledged within the millisecond of their timestamp. Used to keep a key's next record
 * from getting the same timestamp in another partition.
 */
export interface InstantAppends {
  timestamp: number
  appends: { readonly topic: string; readonly partition: number; readonly keyHashes: ReadonlySet<number> }[]
}

export interface TimestampTiesOptions {
  readonly topic: string
  readonly partition: number
  readonly node: { readonly clock: Pick<Clock, 'setTimer'>; readonly instantAppends: InstantAppends }
  readonly timeMs: () => number
  /** Whether the topic has an index by key and several partitions. */
  readonly isNeeded: () => boolean
}

/** Prevents records of one key from getting equal timestamps in different partitions. */
export class TimestampTies {
  readonly #options: TimestampTiesOptions
  readonly #instant: InstantAppends

  constructor(options: TimestampTiesOptions) {
    this.#options = options
    this.#instant = options.node.instantAppends
  }

  /**
   * Returns a short delay if another partition has just acknowledged a record with one of the batch's keys, and the
   * batch would get the same timestamp. Otherwise returns undefined.
   */
  wait(batch: AppendBatch): Promise<void> | undefined {
    const { topic, partition } = this.#options
    const { timestamp, appends } = this.#instant
    if (!this.#covers(batch) || !this.#isCurrent(timestamp)) return undefined
    const others = appends.filter(other => other.topic === topic && other.partition !== partition)
    const isConfirmed = (hash: number): boolean => others.some(({ keyHashes }) => keyHashes.has(hash))
    return others.length > 0 && keyHashesOf(batch).some(isConfirmed) ? this.#outlast(timestamp) : undefined
  }

  /**
   * Wraps an append's callbacks to remember its keys if it is acknowledged within the millisecond of its timestamp.
   * Only then could a subsequent append of the key get the same timestamp, leaving their order ambiguous.
   */
  watch(batch: AppendBatch, done: AppendDone): AppendDone {
    if (!this.#covers(batch)) return done
    const stored: AppendDone['stored'] = place => {
      if (this.#isCurrent(place.timestamp)) this.#note(batch, place.timestamp)
      done.stored(place)
    }
    return { stored, failed: error => done.failed(error) }
  }

  /**
   * Whether the batch may be delayed so that records of one key in different partitions get distinct timestamps.
   * Batches without a producer are exempt, because a delay could reorder them.
   */
  #covers({ producer, isCommand }: AppendBatch): boolean {
    return producer !== undefined && isCommand !== true && this.#options.isNeeded()
  }

  #isCurrent(timestamp: number): boolean {
    return timestamp === this.#options.timeMs() || (invariants?.sometimes('each append seems instant') ?? false)
  }

  #note(batch: AppendBatch, timestamp: number): void {
    const { topic, partition } = this.#options
    if (timestamp !== this.#instant.timestamp) this.#instant.appends = []
    this.#instant.timestamp = timestamp
    this.#instant.appends.push({ topic, partition, keyHashes: new Set(keyHashesOf(batch)) })
  }

  async #outlast(timestamp: number): Promise<void> {
    await new Promise<void>(resolve => this.#options.node.clock.setTimer(WAIT_MS, resolve))
    // A batch waits until its timestamp differs from that of earlier appends of its keys. Forget those appends after
    // one wait, because a test's frozen clock would never advance.
    if (this.#instant.timestamp === timestamp) this.#instant.appends = []
  }
}

function keyHashesOf({ payload }: AppendBatch): Uint32Array {
  const set = recordSetIndex(payload)
  return set.keyHashes?.filter((hash, i) => hash !== 0 || set.key(i) !== null) ?? new Uint32Array()
}

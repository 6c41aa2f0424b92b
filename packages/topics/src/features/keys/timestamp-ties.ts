/**
 * Timestamps order the records of a key in different partitions. A node that confirms a record within the millisecond of its
 * timestamp could give the key's next record the same one, so that record has to wait.
 */
import type { Clock } from '@millrace/raft-node'
import { crc32, recordSetIndex } from '@millrace/record'
import type { AppendDone } from '../../partition/partition.ts'

/** A timer of 1 ms can fire within the same millisecond. */
const WAIT_MS = 2

export interface PartitionAppend {
  readonly topic: string
  readonly partition: number
  readonly payload: Uint8Array
  readonly timeMs: () => number
}

export class TimestampTies {
  readonly #clock: Pick<Clock, 'setTimer'>
  #timestamp = 0
  /** The appends that were stamped and confirmed in that millisecond. */
  #confirmed: { readonly topic: string; readonly partition: number; readonly hashes: ReadonlySet<number> }[] = []

  constructor(clock: Pick<Clock, 'setTimer'>) {
    this.#clock = clock
  }

  /** @returns undefined unless another partition of the topic has confirmed one of the keys with the current timestamp */
  wait({ topic, partition, payload, timeMs }: PartitionAppend): Promise<void> | undefined {
    if (timeMs() !== this.#timestamp) return undefined
    const others = this.#confirmed.filter(other => other.topic === topic && other.partition !== partition)
    const isTie = others.length > 0 && hashesOf(payload).some(hash => others.some(({ hashes }) => hashes.has(hash)))
    return isTie ? this.#outlast(this.#timestamp) : undefined
  }

  async #outlast(timestamp: number): Promise<void> {
    await new Promise<void>(resolve => this.#clock.setTimer(WAIT_MS, resolve))
    // A test may have stopped the time of day.
    if (this.#timestamp === timestamp) this.#confirmed = []
  }

  /** @returns the callbacks to propose the append with */
  watch({ topic, partition, payload, timeMs }: PartitionAppend, done: AppendDone): AppendDone {
    const stored: AppendDone['stored'] = place => {
      if (place.timestamp === timeMs()) {
        if (place.timestamp !== this.#timestamp) this.#confirmed = []
        this.#timestamp = place.timestamp
        this.#confirmed.push({ topic, partition, hashes: new Set(hashesOf(payload)) })
      }
      done.stored(place)
    }
    return { stored, failed: error => done.failed(error) }
  }
}

function hashesOf(payload: Uint8Array): readonly number[] {
  const set = recordSetIndex(payload)
  const keys = Array.from({ length: set.count }, (_, i) => set.key(i))
  return keys.flatMap(key => (key === null ? [] : crc32(key)))
}

/** Computes which partitions may hold a key's records after partitions were added to a topic. Pure. */
import { partitionOf } from '@millrace/record'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'

/** One addition of partitions to a topic. */
export interface Growth {
  /** The topic's partition count before these partitions were added. */
  readonly partitions: number
  readonly timestamp: number
}

export class PartitionHistory {
  /** The time by which every producer knows the current partition count. */
  readonly settledMs: number
  readonly #growths: readonly Growth[]
  /** The topic's successive partition counts, the current one last. */
  readonly #counts: readonly number[]
  readonly #switchMs: number

  /** @param growths each addition of partitions to the topic, oldest first; at least one */
  constructor(partitions: number, growths: readonly Growth[], switchMs: number = TOPIC_LIMITS.newPartitionsKnownMs) {
    this.#growths = growths
    this.#counts = [...growths.map(growth => growth.partitions), partitions]
    this.#switchMs = switchMs
    this.settledMs = growths.at(-1)!.timestamp + switchMs
  }

  /**
   * The other partitions that may hold earlier or later records of the key. Empty if the producer chose `partition`
   * explicitly.
   */
  others(key: number, partition: number): readonly number[] {
    const places = new Set(this.#counts.map(count => partitionOf(key, count)))
    return places.delete(partition) ? [...places] : []
  }

  /**
   * Whether adding partitions has spread the key over `partition` and at least one other. Called per record, so it does
   * not allocate.
   * @param isOver other partitions to disregard
   */
  isShared(key: number, partition: number, isOver: ReadonlySet<number>): boolean {
    let isPlace = false
    let isOpen = false
    for (const count of this.#counts) {
      const place = partitionOf(key, count)
      if (place === partition) isPlace = true
      else if (!isOver.has(place)) isOpen = true
    }
    return isPlace && isOpen
  }

  /** The partitions that share keys with `partition` under any of the topic's partition counts. */
  relatives(partition: number): readonly number[] {
    const found = new Set<number>()
    for (const count of this.#counts) {
      if (partition >= count) continue
      for (const other of this.#counts) {
        const end = Math.ceil(((partition + 1) * other) / count)
        for (let place = Math.floor((partition * other) / count); place < end; place++) found.add(place)
      }
    }
    found.delete(partition)
    return [...found]
  }

  /**
   * The time until which producers may append the key to a former partition. Infinity for the key's current partition.
   */
  usedUntilMs(key: number, partition: number): number {
    const last = this.#counts.findLastIndex(count => partitionOf(key, count) === partition)
    const growth = this.#growths[last]
    return growth === undefined ? Number.POSITIVE_INFINITY : growth.timestamp + this.#switchMs
  }

  /** How many partitions the topic had before this one was added; 0 if the topic began with it. */
  countBefore(partition: number): number {
    return this.#counts.findLast(count => count <= partition) ?? 0
  }

  /** Whether the key was in the partition and is in another one now. */
  hasLeft(key: number, partition: number): boolean {
    return partitionOf(key, this.#counts.at(-1)!) !== partition && this.others(key, partition).length > 0
  }
}

/** Collects the offsets for one message of a member, by partition and fence. */
import { isAscending } from '@millrace/record'

interface FenceOffsets {
  readonly partition: number
  readonly fence: number
  readonly offsets: number[]
}

export class OffsetsByFence {
  readonly #partitions = new Map<number, Map<number, FenceOffsets>>()
  /** The most recently used list, which usually serves the next call too. */
  #last: FenceOffsets | undefined

  add(partition: number, fence: number, offset: number): void {
    if (this.#last?.fence !== fence || this.#last.partition !== partition) this.#last = this.#listOf(partition, fence)
    this.#last.offsets.push(offset)
  }

  get isEmpty(): boolean {
    return this.#partitions.size === 0
  }

  /** Removes and returns all lists, each in ascending order. */
  take(): readonly FenceOffsets[] {
    const lists = [...this.#partitions.values()].flatMap(fences => [...fences.values()])
    for (const { offsets } of lists) if (!isAscending(offsets)) offsets.sort((a, b) => a - b)
    this.#partitions.clear()
    this.#last = undefined
    return lists
  }

  #listOf(partition: number, fence: number): FenceOffsets {
    const fences = this.#partitions.get(partition) ?? new Map<number, FenceOffsets>()
    const list = fences.get(fence) ?? { partition, fence, offsets: [] }
    this.#partitions.set(partition, fences.set(fence, list))
    return list
  }
}

/** The one way in which readers on this node wait for records that are not there yet. */
import { Condition, type WaitLimits } from '@millrace/record'
import type { Partition } from '@millrace/topics'

/** Where a reader goes on. */
export interface ReadPlace {
  readonly partition: Partition
  readonly offset: number
}

/** Whether a read there has an answer now: records, or an error. */
function hasAnswer({ partition, offset }: ReadPlace): boolean {
  return partition.highWatermark > offset || partition.readRefusal !== undefined
}

/**
 * Resolves when a read has an answer at one of the places, a replica halts, or a limit is reached.
 *
 * @throws MillraceError THROTTLED when too many readers wait for a partition
 */
export async function newRecords(places: readonly ReadPlace[], limits: Required<WaitLimits>): Promise<void> {
  const news = new Condition()
  const waits: { cancel(): void }[] = []
  // A partition wakes each wait once, also for a halt after which it still serves.
  let isWoken = false
  const wake = (): void => {
    isWoken = true
    news.notify()
  }
  try {
    for (const { partition, offset } of places) waits.push(partition.waitAbove(offset, wake))
    await news.until(() => isWoken || places.some(hasAnswer), limits)
  } finally {
    for (const wait of waits) wait.cancel()
  }
}

/** The one way in which readers on this node wait for records that are not there yet. */
import { Condition, type WaitLimits } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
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
 * Resolves when a read has an answer at one of the places, or a limit is reached.
 *
 * @throws MillraceError THROTTLED when too many readers wait for a partition
 */
export async function newRecords(places: readonly ReadPlace[], { ms, signal }: Required<WaitLimits>): Promise<void> {
  const endMs = performance.now() + ms
  // A partition wakes each wait once, also for a halt after which it is not yet known whether another replica goes on.
  let leftMs = ms
  while (await isWoken(places, { ms: leftMs, signal })) {
    leftMs = endMs - performance.now()
    if (places.some(hasAnswer) || leftMs <= 0) return
  }
}

async function isWoken(places: readonly ReadPlace[], limits: WaitLimits): Promise<boolean> {
  const news = new Condition()
  const waits: { cancel(): void }[] = []
  let woken = false
  const wake = (): void => {
    woken = true
    news.notify()
  }
  try {
    for (const { partition, offset } of places) waits.push(partition.waitAbove(offset, wake))
    return await news.until(() => woken || places.some(hasAnswer), limits)
  } finally {
    for (const wait of waits) wait.cancel()
  }
}

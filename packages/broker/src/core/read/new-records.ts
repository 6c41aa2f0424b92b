/** Lets readers on this node wait for records beyond the high watermark. */
import { Condition, type WaitLimits } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'

/** A partition and the next offset to read from it. */
export interface ReadCursor {
  readonly partition: Partition
  readonly offset: number
}

/** Whether a read at this position would return records or an error without waiting. */
function hasAnswer({ partition, offset }: ReadCursor): boolean {
  return partition.core.highWatermark > offset || partition.core.readRefusal !== undefined
}

/**
 * Resolves when one of the positions has records or an error, the timeout expires, or the signal fires.
 *
 * @throws MillraceError THROTTLED if too many readers wait on a partition
 */
export async function newRecords(places: readonly ReadCursor[], { ms, signal }: Required<WaitLimits>): Promise<void> {
  const endMs = performance.now() + ms
  // Loop on spurious wake-ups: a halt wakes waiters even before it is known whether another replica takes over.
  let leftMs = ms
  while (await isWoken(places, { ms: leftMs, signal })) {
    leftMs = endMs - performance.now()
    if (places.some(hasAnswer) || leftMs <= 0) return
  }
}

async function isWoken(places: readonly ReadCursor[], limits: WaitLimits): Promise<boolean> {
  const news = new Condition()
  const waits: { cancel(): void }[] = []
  let woken = false
  const wake = (): void => {
    woken = true
    news.notify()
  }
  try {
    for (const { partition, offset } of places) waits.push(partition.core.waitAbove(offset, wake))
    return await news.until(() => woken || places.some(hasAnswer), limits)
  } finally {
    for (const wait of waits) wait.cancel()
  }
}

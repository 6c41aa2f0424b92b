/**
 * Makes the first answer of a read linearizable: a leader that was replaced without knowing it finds out before it
 * shows an old high watermark (ReadIndex; Raft dissertation, section 6.4).
 */
import { MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'

const CONFIRM_MS = 1_000

/**
 * Resolves when a majority has confirmed the partition's leader, and everything that was committed before the call
 * is applied here; at once in a partition that has halted.
 *
 * @throws MillraceError NO_LEADER if no majority confirms it within `limitMs`, by default a second
 */
export function confirmLeadership(partition: Partition, limitMs?: number): Promise<void> {
  return confirmLeaderships([partition], limitMs)
}

/** The same for several partitions, whose confirmations travel together. */
export async function confirmLeaderships(
  partitions: readonly Partition[],
  limitMs: number = CONFIRM_MS,
): Promise<void> {
  const open = new Set(partitions.filter(({ halt }) => halt === undefined))
  if (open.size === 0) return
  const confirmations = [...open].map(async partition => {
    await partition.readBarrier()
    open.delete(partition)
  })
  await within(limitMs, Promise.all(confirmations))
  const [unconfirmed] = open
  if (unconfirmed === undefined) return
  throw new MillraceError(
    'NO_LEADER',
    `no majority confirms that this node ${unconfirmed.leading ? 'leads' : 'has all of'} ${unconfirmed.topic}/${unconfirmed.partition}; try again`,
  )
}

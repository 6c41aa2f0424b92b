/**
 * Makes the first answer of a read linearizable: a leader that was replaced without knowing it finds out before it
 * shows an old high watermark (ReadIndex; Raft dissertation, section 6.4).
 */
import { MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'

const CONFIRM_MS = 1_000

/**
 * Resolves when a quorum has confirmed the partition's leader and everything committed before the call is applied
 * locally. Resolves immediately for a halted partition.
 *
 * @throws MillraceError NO_LEADER without confirmation within `limitMs` (default 1 s)
 */
export function confirmLeadership(partition: Partition, limitMs?: number): Promise<void> {
  return confirmLeaderships([partition], limitMs)
}

/** Runs the read barriers of several partitions concurrently, so that their messages are batched. */
export async function confirmLeaderships(
  partitions: readonly Partition[],
  limitMs: number = CONFIRM_MS,
): Promise<void> {
  const open = new Set(partitions.filter(({ core: { halt } }) => halt === undefined))
  if (open.size === 0) return
  const confirmations = [...open].map(async partition => {
    await partition.core.readBarrier()
    open.delete(partition)
  })
  await within(limitMs, Promise.all(confirmations))
  const [unconfirmed] = open
  if (unconfirmed === undefined) return
  throw new MillraceError(
    'NO_LEADER',
    `no majority confirms that this node ${unconfirmed.core.leading ? 'leads' : 'has all of'} ${unconfirmed.topic}/${unconfirmed.partition}; try again`,
  )
}

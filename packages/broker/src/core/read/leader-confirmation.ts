/**
 * Makes the first answer of a read linearizable: a leader that was replaced without knowing it finds out before it
 * shows an old high watermark (ReadIndex; Raft dissertation, section 6.4).
 */
import { MillraceError } from '@millrace/record'
import type { Partition, Topics } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'

const CONFIRM_MS = 1_000

/**
 * Resolves when a majority has confirmed that this node still leads, and everything that was committed before the call
 * is applied here; at once in a partition that has halted.
 *
 * @throws MillraceError NO_LEADER if no majority confirms it within a second
 */
export function confirmLeadership(topics: Topics, partition: Partition): Promise<void> {
  return confirmLeaderships(topics, [partition])
}

/** The same for several partitions, whose confirmations travel together. */
export async function confirmLeaderships(topics: Topics, partitions: readonly Partition[]): Promise<void> {
  const running = partitions.filter(({ halt }) => halt === undefined)
  const open = new Map(running.map(partition => [partition.group, partition]))
  if (open.size === 0) return
  const confirmations = topics
    .replicas()
    .filter(({ handle }) => open.has(handle.group))
    .map(async ({ handle }) => {
      await handle.waitApplied(await handle.readIndex())
      open.delete(handle.group)
    })
  await within(CONFIRM_MS, Promise.all(confirmations))
  const [unconfirmed] = open.values()
  if (unconfirmed === undefined) return
  throw new MillraceError(
    'NO_LEADER',
    `no majority confirms that this node ${unconfirmed.leading ? 'leads' : 'has all of'} ${unconfirmed.topic}/${unconfirmed.partition}; try again`,
  )
}

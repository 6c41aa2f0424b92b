/**
 * Decides whether a seek to an offset skips records. A seek that was meant to repeat some must not end the jobs before
 * them, which wait for a retry, an operator or their key.
 */
import { MillraceError } from '@millrace/record'
import type { ConsumerOrder } from '../../../catalogue/group-settings.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { parkedOffsets } from '../state/listed-records.ts'
import { CONSUMER_LIMITS, NO_LOCK } from '../tables/consumer-limits.ts'
import type { GroupsReplica } from './groups-replica.ts'
import { keyBatchIn } from './recent-keys.ts'

type Replica = Pick<GroupsReplica, 'read' | 'logStartOffset'>

const READ_BYTES = 1_048_576

/**
 * Whether the group has not reached some record before `offset`: it has passed no later one, and nothing holds up the
 * record's key. A damaged range that ends at `offset` counts too, since only a seek gets a group past it.
 *
 * @throws MillraceError if the log cannot be read for another reason
 */
export async function hasBacklogBefore(
  replica: Replica,
  state: ConsumerGroupState,
  order: ConsumerOrder,
  offset: number,
): Promise<boolean> {
  if (offset <= Math.max(state.cursor, replica.logStartOffset)) return false
  try {
    await replica.read(offset - 1, 1)
    return await hasUnreached(replica, state, order, offset)
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'RANGE_DAMAGED') return true
    throw error
  }
}

async function hasUnreached(
  replica: Replica,
  state: ConsumerGroupState,
  order: ConsumerOrder,
  offset: number,
): Promise<boolean> {
  const heldUp = heldUpHashes(state)
  if (order === 'partition' && heldUp.size > 0) return false
  if (isCatchingUp(state)) return false
  let from = Math.max(state.past.end, replica.logStartOffset)
  // The limit bounds the time of the call.
  const end = Math.min(offset, from + CONSUMER_LIMITS.offsetsAheadMax)
  while (from < end) {
    const { frames } = await replica.read(from, READ_BYTES)
    const batch = keyBatchIn(frames, from, end - from)
    const isUnreached = (hash: number, i: number): boolean => {
      const at = batch.offsets?.[i] ?? batch.baseOffset + i
      const isJob = at < end && state.isFree(at) && batch.control?.has(at) !== true
      return isJob && !heldUp.has(hash) && !state.paused.hasHash(hash)
    }
    if (batch.hashes.some(isUnreached)) return true
    from = Math.max(batch.end, from + 1)
  }
  return false
}

/**
 * Whether the group has yet to catch up after a seek back. The repetition or correction of that seek would take the jobs
 * that were unfinished before it for a backlog.
 */
function isCatchingUp(state: ConsumerGroupState): boolean {
  const { keptBelow, listed, kafka } = state
  // Kafka's consumers have only a position, which a seek must be able to move forward.
  if (kafka.hasCommitted) return false
  const parked = parkedOffsets(listed).filter(offset => offset < keptBelow)
  return state.unsettledBelow(keptBelow) > parked.length
}

/** The hashes of the keys that wait for a retry or behind a parked record. */
function heldUpHashes({ listed }: ConsumerGroupState): ReadonlySet<number> {
  const hashes = new Set<number>()
  for (const { lock, key, dueMs, holdsKey, blocksKey } of listed.values()) {
    if (holdsKey === true) hashes.add(key ?? NO_LOCK)
    else if (dueMs !== undefined || blocksKey === true) hashes.add(lock)
  }
  hashes.delete(NO_LOCK)
  return hashes
}

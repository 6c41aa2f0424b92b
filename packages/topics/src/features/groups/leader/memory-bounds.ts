/** How far the node's memory lets a consumer group's state grow in one partition. */
import type { MemoryAccount } from '../../../memory/memory-account.ts'
import type { Dispatcher } from '../dispatch/dispatcher.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'

/**
 * Limit on open records under memory pressure. Workers can continue, but a group whose records all fail stops early.
 */
const OPEN_WITHOUT_MEMORY_MAX = 256

/** How many records of a group may be open in a partition before no new one is handed out. */
export function openMax(memory: Pick<MemoryAccount, 'isOverShare'> | undefined): number {
  return memory?.isOverShare('openRecords') === true ? OPEN_WITHOUT_MEMORY_MAX : CONSUMER_LIMITS.openMax
}

/** Whether the group may defer further records. A few always fit, so that one group's backlog cannot stop another group. */
export function hasRoomToDefer(
  { past }: Pick<ConsumerGroupState, 'past'>,
  memory: Pick<MemoryAccount, 'exceedsShare'> | undefined,
): boolean {
  return past.deferred.size < CONSUMER_LIMITS.deferredAlways || memory?.exceedsShare('deferredRecords') !== true
}

/** Whether the leader may queue the records of further keys. Blocked keys share their memory with deferred records. */
export function hasRoomForKeys(
  { blockedKeyCount }: Pick<Dispatcher, 'blockedKeyCount'>,
  memory: Pick<MemoryAccount, 'exceedsShare'> | undefined,
): boolean {
  return blockedKeyCount < CONSUMER_LIMITS.blockedKeysAlways || memory?.exceedsShare('deferredRecords') !== true
}

/** Whether the group is at least halfway to the limit of {@link hasRoomToDefer} or of {@link hasRoomForKeys}. */
export function isHalfwayToLimit(
  counts: { readonly deferredRecords: number; readonly blockedKeys: number },
  memory: Pick<MemoryAccount, 'exceedsShare'> | undefined,
): boolean {
  const { deferredAlways, blockedKeysAlways } = CONSUMER_LIMITS
  const hasMany = counts.deferredRecords >= deferredAlways / 2 || counts.blockedKeys >= blockedKeysAlways / 2
  return hasMany && memory?.exceedsShare('deferredRecords', 1 / 2) === true
}

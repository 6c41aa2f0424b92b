import type { MemoryAccount } from '../../../base/memory-account.ts'
import { CONSUMER_LIMITS } from '../state/consumer-limits.ts'

/**
 * Limit on open records under memory pressure. Workers can continue, but a group whose records all fail stops early.
 */
const OPEN_WITHOUT_MEMORY_MAX = 256

/** How many records of a group may be open in a partition before no new one is handed out. */
export function openMax(memory: Pick<MemoryAccount, 'isOverShare'> | undefined): number {
  return memory?.isOverShare('openRecords') === true ? OPEN_WITHOUT_MEMORY_MAX : CONSUMER_LIMITS.openMax
}

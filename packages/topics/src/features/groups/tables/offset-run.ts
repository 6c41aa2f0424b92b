/**
 * A *run* is a list of consecutive ascending offsets. Members usually get and settle records in runs, which leader and
 * replicas process as ranges. The result must equal that of processing each record.
 */
import { NO_LOCK } from './consumer-limits.ts'

/** Whether the offsets are a run. An empty list is not. */
export function isRun(offsets: readonly number[]): boolean {
  const first = offsets[0]
  if (first === undefined || offsets[offsets.length - 1] !== first + offsets.length - 1) return false
  for (let i = 1; i < offsets.length; i++) if (offsets[i] !== first + i) return false
  return true
}

export function hasNoLocks(locks: ArrayLike<number>): boolean {
  for (let i = 0; i < locks.length; i++) if (locks[i] !== NO_LOCK) return false
  return true
}

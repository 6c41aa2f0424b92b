/** Reserves memory for a request's decoded objects, which may take a hundred times its encoded size. */
import type { Allowance, Hold } from './allowance.ts'

/** Estimated memory of one decoded field, item or line. */
export const VALUE_BYTES = 256
/** Requests with at most this many fields and list items need no memory reservation. */
export const FEW_VALUES = 256
const MEMORY_WAIT_MS = 10_000

/**
 * Reserves memory for a request's decoded fields and list items, at most until the call ends.
 *
 * @throws MillraceError THROTTLED, CANCELLED
 */
export function reserveForValues(held: Allowance, values: number, signal: AbortSignal): Promise<Hold> {
  return held.waitToHold('unpacked', values * VALUE_BYTES, { ms: MEMORY_WAIT_MS, signal })
}

/** Counts the objects that a request becomes, which may take a hundred times its bytes. */
import type { Allowance, Hold } from './allowance.ts'

/** About what a decoded field, item or line takes in memory. */
export const VALUE_BYTES = 256
/** Up to so many values are not worth counting. */
export const FEW_VALUES = 256
const ROOM_MS = 10_000

/**
 * The hold ends with its call at the latest.
 *
 * @throws MillraceError THROTTLED, CANCELLED
 */
export function roomForValues(held: Allowance, values: number, signal: AbortSignal): Promise<Hold> {
  return held.waitToHold('unpacked', values * VALUE_BYTES, { ms: ROOM_MS, signal })
}

/** The default of `limits.heldBytesMax`, which depends on the process. */
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'

const MEMORY_SHARE = 1 / 4

/**
 * @param setting the configured limit; 0 selects a quarter of the smallest of machine memory, container limit and heap
 * limit
 */
export function heldBytesMax(setting: number): number {
  if (setting > 0) return setting
  // Without a limit, `constrainedMemory` is 0 or larger than the machine.
  const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity, getHeapStatistics().heap_size_limit)
  return Math.floor(memory * MEMORY_SHARE)
}

/** The default of `limits.stateBytesMax`, which depends on the process. */
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'

/**
 * Default memory limit of replica state, as a fraction of the available memory. It is low because the state may exceed
 * its limit to finish flows, and calls in flight may hold another quarter.
 */
const MEMORY_SHARE = 1 / 4
/** Maximum size of V8's young generation, which counts towards the heap limit but cannot hold long-lived state. */
const YOUNG_BYTES_MAX = 192 * 1_048_576

/**
 * @param setting the configured limit; 0 selects a quarter of the smallest of machine memory, container limit and
 * old-generation heap
 */
export function stateBytesMax(setting: number, heapLimitBytes: number = getHeapStatistics().heap_size_limit): number {
  if (setting > 0) return setting
  const oldBytes = Math.max(heapLimitBytes - YOUNG_BYTES_MAX, heapLimitBytes / 3)
  return Math.floor(Math.min(totalmem(), process.constrainedMemory() || Infinity, oldBytes) * MEMORY_SHARE)
}

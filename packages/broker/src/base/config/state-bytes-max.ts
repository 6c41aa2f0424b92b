/** The default of `limits.stateBytesMax`, which depends on the process. */
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'

/** Reserve and shares may double it, and calls may hold another quarter. */
const MEMORY_SHARE = 1 / 4
/** V8's heap limit includes up to this much for young objects, which cannot hold state. It is less on small machines. */
const YOUNG_BYTES_MAX = 192 * 1_048_576

/** @param setting 0: a quarter of the smallest of the machine's memory, the container's limit and the heap for old objects */
export function stateBytesMax(setting: number, heapLimitBytes: number = getHeapStatistics().heap_size_limit): number {
  if (setting > 0) return setting
  const oldBytes = Math.max(heapLimitBytes - YOUNG_BYTES_MAX, heapLimitBytes / 3)
  return Math.floor(Math.min(totalmem(), process.constrainedMemory() || Infinity, oldBytes) * MEMORY_SHARE)
}

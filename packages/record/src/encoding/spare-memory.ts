/**
 * A pool of large buffers. There can be one record set builder per partition, and idle builders must not each retain
 * one.
 */

const SPARE_BYTES_MAX = 16 * 1_048_576

/** Pooled buffers, most recently returned last. */
const spare: Uint8Array[] = []
let spareBytes = 0

/** Returns a buffer of at least `bytes` bytes, with arbitrary content. */
export function acquireMemory(bytes: number): Uint8Array {
  const at = spare.findLastIndex(({ length }) => length >= bytes)
  const [memory] = at === -1 ? [] : spare.splice(at, 1)
  if (memory === undefined) return new Uint8Array(bytes)
  spareBytes -= memory.length
  return memory
}

/** Returns a buffer to the pool. The caller must keep no reference to it. */
export function releaseMemory(memory: Uint8Array): void {
  spare.push(memory)
  spareBytes += memory.length
  while (spareBytes > SPARE_BYTES_MAX) spareBytes -= spare.shift()!.length
}

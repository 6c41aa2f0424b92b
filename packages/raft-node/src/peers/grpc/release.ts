/**
 * Frees the memory of large messages explicitly, instead of leaving it to the garbage collector.
 *
 * V8 counts buffer bytes against its external memory limit: without this, every 20 MB replicated triggers a full heap
 * marking, and hundreds of megabytes are garbage at any time. A released buffer reads as empty.
 */

/** Buffers below this size are not freed explicitly: they are cheap to collect, and may be pooled. */
const RELEASE_BYTES_MIN = 32 * 1024
/**
 * A message's ArrayBuffer is freed only if it is at most this much larger than the message. That allows for a framing
 * header; a larger one may hold other data.
 */
const PREFIX_BYTES_MAX = 16

/**
 * Frees the memory behind `bytes` now, if it holds nothing else. There must be no other view on it.
 *
 * @returns whether it was freed
 */
export function release(bytes: Uint8Array): boolean {
  const { buffer } = bytes
  if (!(buffer instanceof ArrayBuffer) || bytes.length < RELEASE_BYTES_MIN) return false
  if (buffer.byteLength - bytes.length > PREFIX_BYTES_MAX) return false
  buffer.transfer(0)
  return true
}

const SHARED_BYTES_MIN = 16_384

/**
 * Returns bytes that a slow reader may keep. A view would keep its whole batch in memory, so a small part is copied. A value
 * that fills most of its buffer is shared by all its readers.
 */
export function retainable(view: Uint8Array): Uint8Array {
  return view.length >= SHARED_BYTES_MIN && 2 * view.length >= view.buffer.byteLength ? view : Buffer.from(view)
}

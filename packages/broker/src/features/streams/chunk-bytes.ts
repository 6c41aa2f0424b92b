/** Byte helpers for stream bodies and chunks. */

/** An empty request body. */
export const NO_BYTES: Uint8Array = new Uint8Array(0)

export function chunkBytes(chunks: readonly { readonly data: Uint8Array }[]): number {
  return chunks.reduce((sum, { data }) => sum + data.length, 0)
}

/** The bytes of bodies and chunks. */

/** The body of a request that has none. */
export const NO_BYTES: Uint8Array = new Uint8Array(0)

export function chunkBytes(chunks: readonly { readonly data: Uint8Array }[]): number {
  return chunks.reduce((sum, { data }) => sum + data.length, 0)
}

/** Encodes the `ids` field of a lease renewal, which nodes forward without decoding. */

export const LEASE_ID_BYTES = 8

export function encodeLeaseIds(ids: readonly number[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(ids.length * LEASE_ID_BYTES))
  for (let i = 0; i < ids.length; i++) view.setFloat64(i * LEASE_ID_BYTES, ids[i]!, true)
  return new Uint8Array(view.buffer)
}

export function decodeLeaseIds({ buffer, byteOffset, length }: Uint8Array): number[] {
  const view = new DataView(buffer, byteOffset, length)
  const ids: number[] = []
  for (let at = 0; at + LEASE_ID_BYTES <= length; at += LEASE_ID_BYTES) ids.push(view.getFloat64(at, true))
  return ids
}

/** Estimates the size of a decoded message without encoding it. */

/** Estimated overhead of each field and each list item of a decoded message. */
const VALUE_BYTES = 16

export function messageBytes(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return VALUE_BYTES + value.length
  if (typeof value !== 'object' || value === null) return VALUE_BYTES
  let bytes = VALUE_BYTES
  for (const member of Array.isArray(value) ? value : Object.values(value)) bytes += messageBytes(member)
  return bytes
}

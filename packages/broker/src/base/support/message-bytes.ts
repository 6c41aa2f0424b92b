/** Estimates the size of a decoded message without encoding it. */

/** Estimated overhead of each field and each list item of a decoded message. */
const VALUE_BYTES = 16

export function messageBytes(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return VALUE_BYTES + value.length
  if (typeof value !== 'object' || value === null) return VALUE_BYTES
  // All items of a repeated field have one type.
  if (Array.isArray(value) && typeof value[0] === 'number') return VALUE_BYTES * (1 + value.length)
  let bytes = VALUE_BYTES
  for (const member of Array.isArray(value) ? value : Object.values(value)) bytes += messageBytes(member)
  return bytes
}

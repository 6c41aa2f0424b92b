/** Encodes per-record value lists, which collapse to a single value if all values are equal. */

export function encodeValues(values: readonly number[]): number[] {
  for (let i = 1; i < values.length; i++) if (values[i] !== values[0]) return values.slice()
  return values.slice(0, 1)
}

/** The value of record `i`; 0 where the list has none. */
export function valueAt(values: readonly number[], i: number): number {
  return (values.length === 1 ? values[0] : values[i]) ?? 0
}

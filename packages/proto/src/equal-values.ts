/** Encodes per-record value lists, which collapse to a single value if all values are equal. */

export function encodeValues(values: readonly number[]): number[] {
  for (let i = 1; i < values.length; i++) if (values[i] !== values[0]) return values.slice()
  return values.slice(0, 1)
}

/** Returns element `i` of a per-record list that may have been collapsed to one shared value; 0 if it is missing. */
export function valueAt(values: readonly number[], i: number): number {
  return (values.length === 1 ? values[0] : values[i]) ?? 0
}

/**
 * Binary search: the first position in [low, high) for which `reached` holds, or `high`. `reached` must be false first,
 * then true.
 */
export function firstWhere(low: number, high: number, reached: (at: number) => boolean): number {
  let from = low
  let to = high
  while (from < to) {
    const middle = (from + to) >>> 1
    if (reached(middle)) to = middle
    else from = middle + 1
  }
  return from
}

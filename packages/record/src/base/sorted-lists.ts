/** Helpers for lists in ascending order. */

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

/** Whether each number is higher than the one before it. The check is much cheaper than sorting a sorted list. */
export function isAscending(numbers: readonly number[]): boolean {
  for (let i = 1; i < numbers.length; i++) if (numbers[i]! <= numbers[i - 1]!) return false
  return true
}

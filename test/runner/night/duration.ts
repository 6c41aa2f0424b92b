/** Reads and prints the durations of a night. */

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000 }
/** A week is well within the range of a timer. */
const BUDGET_MS_MAX = 168 * 3_600_000

/**
 * @returns the milliseconds of a text such as `90s`, `30m` or `1.5h`
 * @throws RangeError for any other text, and for less than a second or more than a week
 */
export function parseBudget(text: string): number {
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?)([smh])$/.exec(text) ?? []
  const ms = Math.round(Number(count) * (UNIT_MS[unit] ?? Number.NaN))
  if (ms >= 1_000 && ms <= BUDGET_MS_MAX) return ms
  throw new RangeError(`--budget ${text}: must be a number with the unit s, m or h, from 1s to 168h, such as 30m`)
}

export function durationText(ms: number): string {
  return ms < 600_000 ? `${Math.round(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`
}

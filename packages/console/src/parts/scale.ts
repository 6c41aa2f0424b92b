/** Round numbers and times for the axes of charts. Pure. */

/** Returns at most five round, whole axis ticks, from 0 to at least `max`. */
export function roundSteps(max: number): number[] {
  const rough = Math.max(max / 3, 1)
  const power = 10 ** Math.floor(Math.log10(rough))
  const step = [1, 2, 5, 10].map(factor => factor * power).find(size => size >= rough) ?? power
  const steps = [0]
  while (steps.at(-1)! < max) steps.push(steps.at(-1)! + step)
  return steps.length === 1 ? [0, step] : steps
}

const MINUTE_MS = 60_000
const TIME_STEPS = [1, 5, 15, 30, 60, 180, 360].map(minutes => minutes * MINUTE_MS)

/**
 * Returns round ticks for a time axis.
 * @param aheadMs UTC offset of the displayed time zone
 */
export function roundTimes(fromMs: number, toMs: number, aheadMs: number): number[] {
  const step = TIME_STEPS.find(size => (toMs - fromMs) / size <= 5) ?? TIME_STEPS.at(-1)!
  const times: number[] = []
  for (let at = Math.ceil((fromMs + aheadMs) / step) * step - aheadMs; at <= toMs; at += step) times.push(at)
  return times
}

/** The time that a chart covers, up to now. */
export interface Span {
  /** Follows "the last". */
  readonly name: string
  readonly ms: number
}

export const HOUR_MS = 3_600_000

export const SPANS: readonly Span[] = [
  { name: '5 minutes', ms: 5 * MINUTE_MS },
  { name: '15 minutes', ms: 15 * MINUTE_MS },
  { name: 'hour', ms: HOUR_MS },
  { name: '3 hours', ms: 3 * HOUR_MS },
  { name: '24 hours', ms: 24 * HOUR_MS },
]

/** Returns the shortest span that shows all samples, up to `hoursMax`. The history is short after a restart. */
export function fittingSpan(
  series: Iterable<readonly { readonly timeMs: number; readonly value: number }[]>,
  nowMs: number,
  hoursMax: number,
): Span {
  const starts = Array.from(series, points => points.find(({ value }) => !Number.isNaN(value))?.timeMs ?? nowMs)
  const neededMs = Math.min(hoursMax * HOUR_MS, nowMs - Math.min(nowMs, ...starts))
  return SPANS.find(({ ms }) => ms >= neededMs) ?? SPANS.at(-1)!
}

/** Formats an axis label: `30k`. */
export function shortNumber(value: number): string {
  if (value >= 1e6) return `${value / 1e6}M`
  return value >= 1_000 ? `${value / 1_000}k` : String(value)
}

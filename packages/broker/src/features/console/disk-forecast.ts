/** Forecasts when a disk will be full, by extrapolating the last hour. Pure. */
import { type Series, SHORT } from './series.ts'

const HOUR_MS = 3_600_000
/** Minimum span of history for a meaningful disk forecast. */
const SPAN_MS_MIN = 600_000
/** Forecast horizon. A disk that fills later needs no action yet. */
const AHEAD_MS_MAX = 24 * HOUR_MS

/**
 * @param free history of the disk's free bytes
 * @returns undefined if the disk lasts more than a day, or the history is too short
 */
export function diskFullInMs(free: Series | undefined, nowMs: number): number | undefined {
  const values = free?.read(SHORT, nowMs - HOUR_MS, nowMs) ?? []
  const first = values.findIndex(Number.isFinite)
  const last = values.findLastIndex(Number.isFinite)
  const spanMs = (last - first) * SHORT.stepMs
  const taken = values[first]! - values[last]!
  if (spanMs < SPAN_MS_MIN || !(taken > 0)) return undefined
  const leftMs = (values[last]! / taken) * spanMs
  return leftMs < AHEAD_MS_MAX ? leftMs : undefined
}

/** When a disk will be full if it goes on as in the last hour. Pure. */
import { type Series, SHORT } from './series.ts'

const HOUR_MS = 3_600_000
/** Shorter times say little. */
const SPAN_MS_MIN = 600_000
/** Nobody has to do anything about later times now. */
const AHEAD_MS_MAX = 24 * HOUR_MS

/** @param free of the disk, in bytes. @returns undefined: not within a day, or too little is known */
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

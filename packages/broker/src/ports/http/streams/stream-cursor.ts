/**
 * Cursors of live reads. A client sends the last one back, so that each of its requests has a new URL, and a cache cannot
 * give it the same answer again. Readers that are at the same place at the same time share a URL.
 */

/** The protocol counts intervals of 20 s from this day. */
const EPOCH_MS = Date.UTC(2024, 9, 9)
const INTERVAL_MS = 20_000
/** An hour. */
const JITTER_INTERVALS_MAX = 180

/** The present interval, or one above the client's cursor if that is not behind it. */
export function nextCursor(given: string | undefined, nowMs: number): string {
  const interval = Math.floor((nowMs - EPOCH_MS) / INTERVAL_MS)
  if (given === undefined || !/^\d{1,30}$/.test(given) || Number(given) < interval) return String(interval)
  return String(BigInt(given) + BigInt(1 + Math.floor(Math.random() * JITTER_INTERVALS_MAX)))
}

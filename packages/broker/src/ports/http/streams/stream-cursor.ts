/**
 * Cache-busting cursors for live reads. A client echoes the last one, so that each request has a new URL and a cache
 * cannot repeat a response. Readers at the same offset and time share a URL.
 */

/** The Durable Streams protocol's cache-busting cursors count 20 s intervals from this date. */
const EPOCH_MS = Date.UTC(2024, 9, 9)
const INTERVAL_MS = 20_000
/** Maximum random increment of a live read's cache-busting cursor: one hour. */
const JITTER_INTERVALS_MAX = 180

/**
 * Returns the next cache-busting cursor: the number of the current time interval or, if the client's cursor has already
 * reached it, a random larger number.
 */
export function nextCursor(given: string | undefined, nowMs: number): string {
  const interval = Math.floor((nowMs - EPOCH_MS) / INTERVAL_MS)
  if (given === undefined || !/^\d{1,30}$/.test(given) || Number(given) < interval) return String(interval)
  return String(BigInt(given) + BigInt(1 + Math.floor(Math.random() * JITTER_INTERVALS_MAX)))
}

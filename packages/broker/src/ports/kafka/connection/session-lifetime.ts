/** When a client is told to log in again on its connection (KIP-368). Pure. */
import { TIMER_MS_MAX } from '@millrace/record/real-timers'

/** kafkajs logs in before each request during the last 10 s of a session. */
const NEAR_END_MS = 15_000

/**
 * A session lasts until the token expires, so the clock tolerance is left for requests in flight. A client that brings a token
 * near or after that time has a cache or another clock: it gets the tolerance too, instead of asking again and again.
 *
 * @param token `endMs` includes the tolerance
 * @returns whole milliseconds; never 0, which says that the session does not end, and no more than a client's timer takes
 */
export function sessionLifetimeMs(
  token: { readonly expireTimeMs: number; readonly endMs: number },
  nowMs: number,
): number {
  const untilMs = token.expireTimeMs - nowMs > NEAR_END_MS ? token.expireTimeMs : token.endMs
  return Math.max(1, Math.min(Math.floor(untilMs - nowMs), TIMER_MS_MAX))
}

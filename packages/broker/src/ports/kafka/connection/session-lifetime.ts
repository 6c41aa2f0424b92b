/** Computes when a Kafka client must re-authenticate on its connection (KIP-368). Pure. */
import { TIMER_MS_MAX } from '@millrace/record/real-timers'

/**
 * Remaining token lifetime that counts as nearly expired. kafkajs re-authenticates before every request in a session's
 * last 10 s.
 */
const NEAR_END_MS = 15_000

/**
 * Computes a SASL session's lifetime. It normally ends at the token's expiry time, so that the tolerance for clock skew
 * covers requests in flight. A client that presents a nearly expired token has cached it or has a skewed clock; its
 * session includes the tolerance, to avoid a re-authentication loop.
 *
 * @param token `endMs` is the expiry time plus the tolerance
 * @returns whole milliseconds, at least 1 (0 would mean unlimited) and within a client's timer range
 */
export function sessionLifetimeMs(
  token: { readonly expireTimeMs: number; readonly endMs: number },
  nowMs: number,
): number {
  const untilMs = token.expireTimeMs - nowMs > NEAR_END_MS ? token.expireTimeMs : token.endMs
  return Math.max(1, Math.min(Math.floor(untilMs - nowMs), TIMER_MS_MAX))
}

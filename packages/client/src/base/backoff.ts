/** Computes the backoff between retries. Pure: the caller supplies the random number. */

export interface BackoffConfig {
  /** Upper bound of the first backoff. The bound grows by 50% with each retry. */
  readonly backoffMinMs: number
  readonly backoffMaxMs: number
}

/** Growth factor of the backoff. Most elections end within 100 ms; doubling could waste as long again afterwards. */
const GROWTH = 1.5

/**
 * Returns a backoff that is half fixed and half jitter, so clients retry neither immediately nor in lockstep.
 *
 * @param failures consecutive failed attempts, at least 1
 * @param random 0 ≤ random < 1
 */
export function backoffMs(failures: number, random: number, config: BackoffConfig): number {
  const bound = Math.min(config.backoffMaxMs, config.backoffMinMs * GROWTH ** Math.min(failures - 1, 32))
  return bound / 2 + (random * bound) / 2
}

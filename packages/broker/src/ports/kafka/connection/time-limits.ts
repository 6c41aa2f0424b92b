/** Timeouts for Kafka connections that hold resources without making progress. */
export const TIME_LIMITS = {
  /** Time from a connection's first bytes to authentication. Longer than the failed-login delay. */
  loginMs: 10_000,
  /** How long a request or an unread response may stall while the caller's memory budget is exhausted. */
  stallMs: 20_000,
  /** How long a producer has to close its side after the node's last response. */
  closeMs: 5_000,
  /** Interval at which the connection timeouts are checked. */
  checkMs: 1_000,
}

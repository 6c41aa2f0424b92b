/** How long a Kafka connection may cost something without getting on. */
export const TIME_LIMITS = {
  /** From the first bytes until the caller is known. Longer than the delay for a wrong token. */
  loginMs: 10_000,
  /** A request that does not go on, or an answer that is not taken, while the caller's other calls lack room. */
  stallMs: 20_000,
  /** From the last answer until a producer whose connection is ended has closed its side. */
  closeMs: 5_000,
  /** How often they are checked. */
  checkMs: 1_000,
}

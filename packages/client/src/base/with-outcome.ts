import { MillraceError, type Outcome } from '@millrace/record'

/** Copies an error with another outcome, for a call whose overall outcome differs from that of its last attempt. */
export function withOutcome(error: MillraceError, outcome: Outcome): MillraceError {
  if (error.outcome === outcome) return error
  const { code, message, details, retryable } = error
  return new MillraceError(code, message, { outcome, details, retryable, cause: error })
}

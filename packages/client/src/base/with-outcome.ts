import { MillraceError, type Outcome } from '@millrace/record'

/** The same error, for a call of which more is known than of its last attempt. */
export function withOutcome(error: MillraceError, outcome: Outcome): MillraceError {
  if (error.outcome === outcome) return error
  const { code, message, details, retryable } = error
  return new MillraceError(code, message, { outcome, details, retryable, cause: error })
}

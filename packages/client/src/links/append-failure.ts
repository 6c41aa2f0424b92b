/** Converts between batch failures and errors. */
import { decodeDetails, type ErrorDetail } from '@millrace/proto'
import { isErrorCode, MillraceError } from '@millrace/record'
import type { Failure } from '../lane/answer.ts'
import { outcomeOf } from '../transport/rpc-error.ts'

/** Converts a batch failure and its causes to the error that the application receives. */
export function failureError({ code, message, outcome, details = {}, cause }: Failure, what = ''): MillraceError {
  const behind = cause === undefined || cause instanceof Error ? cause : failureError(cause)
  return new MillraceError(code, `${what}${message}`, {
    outcome,
    details,
    ...(behind === undefined ? {} : { cause: behind }),
  })
}

/** Converts a broker's rejection to a batch failure. */
export function detailFailure(detail: ErrorDetail): Failure {
  return {
    ok: false,
    code: isErrorCode(detail.code) ? detail.code : 'INTERNAL',
    outcome: outcomeOf(detail),
    retryable: detail.retryable,
    message: detail.message,
    details: decodeDetails(detail),
    leaderUrl: detail.notLeader?.leaderUrl || detail.details.leaderUrl || undefined,
  }
}

/** Converts a client-side error or a unary call's error to a batch failure. */
export function errorFailure(error: MillraceError): Failure {
  const { leaderUrl } = error.details
  return {
    ok: false,
    code: error.code,
    outcome: error.outcome,
    retryable: error.retryable,
    message: error.message,
    details: error.details,
    cause: error.cause instanceof Error ? error.cause : undefined,
    leaderUrl: typeof leaderUrl === 'string' && leaderUrl !== '' ? leaderUrl : undefined,
  }
}

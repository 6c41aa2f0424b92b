/**
 * Converts Connect and transport errors to {@link MillraceError}. Brokers attach an `ErrorDetail` to every error; an
 * error without one came from the network or a proxy, and only its Connect code is known.
 */
import { Code, ConnectError } from '@connectrpc/connect'
import { decodeDetails, type ErrorDetail, ErrorDetailSchema, Outcome as WireOutcome } from '@millrace/proto'
import { ERRORS, type ErrorCode, isErrorCode, MillraceError, type Outcome } from '@millrace/record'
import { NotProcessedError } from './not-processed-error.ts'

/** Whether a request that failed in transport may have reached a node. */
export type Sent = 'sent' | 'not-sent'

/** Converts a call's error to a MillraceError, unless it already is one. */
export function rpcError(reason: unknown, sent: Sent): MillraceError {
  if (reason instanceof MillraceError) return reason
  const error = ConnectError.from(reason)
  const detail = error.findDetails(ErrorDetailSchema)[0]
  if (detail !== undefined) return detailError(detail, error)
  const unprocessed = NotProcessedError.in(error)
  const reached: Sent = unprocessed === undefined ? sent : 'not-sent'
  return new MillraceError(codeOf(error, reached), unprocessed?.message ?? error.rawMessage, {
    cause: reason,
    ...(reached === 'not-sent' ? { outcome: 'not_stored' as const } : {}),
  })
}

function codeOf(error: ConnectError, sent: Sent): ErrorCode {
  switch (error.code) {
    case Code.DeadlineExceeded:
      return 'APPEND_TIMEOUT'
    case Code.Unimplemented:
      return 'UNSUPPORTED'
    case Code.ResourceExhausted:
      return 'THROTTLED'
    case Code.Unauthenticated:
      return 'UNAUTHENTICATED'
    case Code.PermissionDenied:
      return 'FORBIDDEN_ORIGIN'
    case Code.InvalidArgument:
    case Code.NotFound:
      // Connect raises InvalidArgument locally too, for a truncated response.
      if (error.isWireError) return 'INVALID_ARGUMENT'
  }
  // Network failures arrive as Canceled, Unavailable, Internal, Aborted or Unknown. Locally cancelled calls are handled
  // earlier.
  return sent === 'sent' ? 'CONNECTION_LOST' : 'UNREACHABLE'
}

/** Whether the error comes from a broker, and not from a proxy or the network. */
export function isFromBroker(reason: unknown): boolean {
  return ConnectError.from(reason).findDetails(ErrorDetailSchema).length > 0
}

/** Whether the error is an authentication or permission failure, which every node would repeat. */
export function isRefusal({ code }: MillraceError): boolean {
  return code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED'
}

/** Whether an idempotent call may succeed on retry. Includes errors with an unknown outcome. */
export function isTransient({ code, retryable }: MillraceError): boolean {
  const row = ERRORS[code]
  // An error's own `retryable` flag overrides the default of its code.
  return retryable || (row.otherNodeMayHelp && !row.retryable)
}

/** Converts a broker's error. An unknown code becomes INTERNAL, with the original in `details.code`. */
export function detailError(detail: ErrorDetail, cause?: unknown): MillraceError {
  const code = isErrorCode(detail.code) ? detail.code : 'INTERNAL'
  const details = decodeDetails(detail)
  if (code !== detail.code) details.code = detail.code
  return new MillraceError(code, detail.message, {
    outcome: outcomeOf(detail),
    details,
    ...(cause === undefined ? {} : { cause }),
  })
}

/** The outcome that a broker reports for a failed write. */
export function outcomeOf(detail: ErrorDetail): Outcome {
  return detail.outcome === WireOutcome.NOT_STORED ? 'not_stored' : 'unknown'
}

/**
 * Converts errors to and from the wire: a MillraceError is sent as a Connect error with an ErrorDetail, and becomes the
 * same MillraceError on the node that receives it.
 */
import { create } from '@bufbuild/protobuf'
import { Code, ConnectError } from '@connectrpc/connect'
import { dialProblem } from '@millrace/credentials'
import {
  decodeDetails,
  type ErrorDetail,
  ErrorDetailSchema,
  encodeDetails,
  NotLeaderSchema,
  Outcome,
} from '@millrace/proto'
import { ERRORS, type ErrorCode, isErrorCode, MillraceError } from '@millrace/record'
import type { Logger } from 'pino'
import { COMPRESSED_UNDER_IDENTITY, protocolError } from './protocol-error.ts'
import { shortened, shortenedValues } from './shortened.ts'

/** Size limit for an error's message and for its details, both of which may echo caller input. */
const ERROR_TEXT_BYTES_MAX = 4_096

/** Connect codes by their names in ERRORS. */
const CODES: ReadonlyMap<string, Code> = new Map(
  Object.entries(Code)
    .filter((entry): entry is [string, Code] => typeof entry[1] === 'number')
    .map(([name, code]) => [name.replace(/(?<!^)[A-Z]/g, letter => `_${letter}`).toLowerCase(), code]),
)

/** Truncates an error's message and details for sending to a caller. */
export function shownText({ message, details }: MillraceError): Pick<MillraceError, 'message' | 'details'> {
  return { message: shortened(message, ERROR_TEXT_BYTES_MAX), details: shortenedValues(details, ERROR_TEXT_BYTES_MAX) }
}

/** Builds the protobuf `ErrorDetail` that is sent with an error. */
export function errorDetail(error: MillraceError): ErrorDetail {
  const shown = shownText(error)
  const detail = create(ErrorDetailSchema, {
    code: error.code,
    outcome: error.outcome === 'not_stored' ? Outcome.NOT_STORED : Outcome.UNSPECIFIED,
    retryable: error.retryable,
    message: shown.message,
    ...encodeDetails(shown.details),
  })
  if (error.code === 'NOT_LEADER') {
    detail.notLeader = create(NotLeaderSchema, {
      leaderNode: Number(error.details.leaderNode ?? 0),
      leaderUrl: String(error.details.leaderUrl ?? ''),
      term: BigInt(error.details.term === undefined ? 0 : Number(error.details.term)),
    })
  }
  return detail
}

/** Converts anything that a handler threw into the error that the client gets. */
export function toConnectError(error: unknown): ConnectError {
  const known = error instanceof ConnectError ? protocolError(error) : toMillraceError(error)
  if (known === undefined) return ConnectError.from(error)
  const isCompressed = error instanceof ConnectError && error.rawMessage === COMPRESSED_UNDER_IDENTITY
  const code = isCompressed ? error.code : (CODES.get(ERRORS[known.code].connect) ?? Code.Unknown)
  const detail = errorDetail(known)
  return new ConnectError(detail.message, code, undefined, [{ desc: ErrorDetailSchema, value: detail }], error)
}

/**
 * Converts a handler's exception into the client's error, and logs it if it is a bug.
 *
 * @param isCallOver whether the client has disconnected, in which case failures are expected and not logged
 */
export function handlerError(
  log: Pick<Logger, 'error'>,
  method: string,
  error: unknown,
  isCallOver: boolean,
): ConnectError {
  const known = toMillraceError(error)
  if (known.code === 'INTERNAL' && !isCallOver) log.error({ method, err: known.cause ?? known }, 'a handler failed')
  return toConnectError(error)
}

/** An unexpected error is a defect: it becomes INTERNAL, with the original as its cause. */
export function toMillraceError(error: unknown): MillraceError {
  if (error instanceof MillraceError) return error
  if (error instanceof ConnectError) return fromConnectError(error)
  const reason = error instanceof Error ? error.message : String(error)
  return new MillraceError('INTERNAL', `internal error: ${reason}`, { cause: error })
}

/**
 * Converts the error of a call to another node. An error without an `ErrorDetail` is a connection failure: if the
 * connection was refused, nothing was sent; otherwise the outcome is unknown. That includes Connect's `Canceled`, which
 * a crash of the other node causes. A caller that really cancelled never sees the error.
 */
export function fromConnectError(error: ConnectError): MillraceError {
  const [detail] = error.findDetails(ErrorDetailSchema)
  if (detail !== undefined) return fromErrorDetail(detail, error)
  const options = { cause: error }
  if (error.code === Code.DeadlineExceeded) {
    return new MillraceError('APPEND_TIMEOUT', 'the call took longer than its deadline', options)
  }
  const tlsProblem = dialProblem(error.cause)
  if (tlsProblem !== undefined || neverSent(error.cause)) {
    const reason = tlsProblem ?? error.rawMessage
    return new MillraceError('UNREACHABLE', `the other node cannot be reached: ${reason}`, options)
  }
  // The other node runs an older version that lacks this RPC.
  if (error.code === Code.Unimplemented) {
    const message = error.rawMessage || 'the leader runs an older version, which does not know this call'
    return new MillraceError('UNSUPPORTED', message, options)
  }
  // Connect raises this code locally too, for a truncated response.
  if (error.code === Code.InvalidArgument && error.isWireError)
    return new MillraceError('INVALID_ARGUMENT', error.rawMessage, options)
  return new MillraceError('CONNECTION_LOST', `the connection to the other node failed: ${error.rawMessage}`, options)
}

export function fromErrorDetail(detail: ErrorDetail, cause?: ConnectError): MillraceError {
  const code: ErrorCode = isErrorCode(detail.code) ? detail.code : 'INTERNAL'
  const outcome = detail.outcome === Outcome.NOT_STORED ? 'not_stored' : 'unknown'
  return new MillraceError(code, detail.message, { cause, outcome, details: decodeDetails(detail) })
}

const NEVER_SENT: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
])

function neverSent(cause: unknown): boolean {
  if (!(cause instanceof Error)) return false
  if ('code' in cause && typeof cause.code === 'string' && NEVER_SENT.has(cause.code)) return true
  return cause.cause !== cause && neverSent(cause.cause)
}

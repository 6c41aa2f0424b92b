/**
 * The complete table of error codes: what went wrong, whether the write was stored, and whether a retry can help.
 * What each code means is in error-meanings.ts. docs/reference/errors.md has a row for each, and a test compares them.
 */

/** The outcome of a failed write: it was not stored and never will be, or it may have been stored. */
export type Outcome = 'not_stored' | 'unknown'

export interface ErrorRow {
  /** The outcome this code implies for a write. */
  readonly outcome: Outcome
  /** Whether the same call, a write included, can succeed later or on another node. */
  readonly retryable: boolean
  /** Whether the cause lies in the contacted node or the connection to it, so that another node may succeed. */
  readonly otherNodeMayHelp: boolean
  /** The status code on plain HTTP routes. */
  readonly status: number
  /** The name of the matching Connect RPC status code. */
  readonly connect: string
}

/** The `code` of a `MillraceError`. Each is explained in docs/reference/errors.md. */
export type ErrorCode =
  | 'INVALID_ARGUMENT'
  | 'INVALID_NAME'
  | 'RECORD_TOO_LARGE'
  | 'CORRUPT_BATCH'
  | 'UNDECODABLE'
  | 'UNKNOWN_TOPIC'
  | 'UNKNOWN_PARTITION'
  | 'UNKNOWN_KEY'
  | 'UNKNOWN_FLOW'
  | 'TOPIC_EXISTS'
  | 'TOPIC_REPLACED'
  | 'UNKNOWN_GROUP'
  | 'GROUP_DELETED'
  | 'GROUP_BEHIND'
  | 'SETTINGS_DIFFER'
  | 'RECORD_TAKEN_BACK'
  | 'JOB_NOT_DONE'
  | 'WAIT_TIMEOUT'
  | 'UNKNOWN_STREAM'
  | 'STREAM_GONE'
  | 'STREAM_ABANDONED'
  | 'STREAM_CLOSED'
  | 'STREAM_CONFLICT'
  | 'OFFSET_OUT_OF_RANGE'
  | 'NOT_LEADER'
  | 'NO_LEADER'
  | 'LEADER_STARTING'
  | 'THROTTLED'
  | 'DISK_FULL'
  | 'BUFFER_FULL'
  | 'SCHEDULE_FULL'
  | 'CLOCK_IN_DOUBT'
  | 'PRODUCER_FENCED'
  | 'PRODUCER_SEQUENCE_GAP'
  | 'PRODUCER_UNKNOWN'
  | 'PRODUCER_CONFLICT'
  | 'EXPECTATION_FAILED'
  | 'CHANGE_IN_PROGRESS'
  | 'REPLICA_BEHIND'
  | 'APPEND_TIMEOUT'
  | 'LEADERSHIP_LOST'
  | 'CANCELLED'
  | 'UNREACHABLE'
  | 'CONNECTION_LOST'
  | 'PARTITION_HALTED'
  | 'RANGE_DAMAGED'
  | 'FORBIDDEN_ORIGIN'
  | 'UNAUTHENTICATED'
  | 'PERMISSION_DENIED'
  | 'UNSUPPORTED'
  | 'SHUTTING_DOWN'
  | 'INTERNAL'

/** The properties of each error code, such as its outcome, its HTTP status and whether a retry can help. */
export const ERRORS: Readonly<Record<ErrorCode, ErrorRow>> = {
  INVALID_ARGUMENT: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 400,
    connect: 'invalid_argument',
  },
  INVALID_NAME: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 400,
    connect: 'invalid_argument',
  },
  RECORD_TOO_LARGE: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 413,
    connect: 'invalid_argument',
  },
  CORRUPT_BATCH: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 400,
    connect: 'data_loss',
  },
  UNDECODABLE: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 422,
    connect: 'data_loss',
  },
  UNKNOWN_TOPIC: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 404,
    connect: 'not_found',
  },
  UNKNOWN_PARTITION: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 404,
    connect: 'not_found',
  },
  UNKNOWN_KEY: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 404,
    connect: 'not_found',
  },
  UNKNOWN_FLOW: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 404,
    connect: 'not_found',
  },
  TOPIC_EXISTS: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'already_exists',
  },
  TOPIC_REPLACED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 410,
    connect: 'failed_precondition',
  },
  UNKNOWN_GROUP: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 404,
    connect: 'not_found',
  },
  GROUP_DELETED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 410,
    connect: 'failed_precondition',
  },
  GROUP_BEHIND: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  SETTINGS_DIFFER: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  RECORD_TAKEN_BACK: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  JOB_NOT_DONE: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  WAIT_TIMEOUT: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 504,
    connect: 'deadline_exceeded',
  },
  UNKNOWN_STREAM: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 404,
    connect: 'not_found',
  },
  STREAM_GONE: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 410,
    connect: 'failed_precondition',
  },
  STREAM_ABANDONED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  STREAM_CLOSED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  STREAM_CONFLICT: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  OFFSET_OUT_OF_RANGE: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 416,
    connect: 'out_of_range',
  },
  NOT_LEADER: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: true,
    status: 421,
    connect: 'failed_precondition',
  },
  NO_LEADER: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: true,
    status: 503,
    connect: 'unavailable',
  },
  LEADER_STARTING: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: true,
    status: 503,
    connect: 'unavailable',
  },
  THROTTLED: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 429,
    connect: 'resource_exhausted',
  },
  DISK_FULL: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 507,
    connect: 'resource_exhausted',
  },
  SCHEDULE_FULL: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 507,
    connect: 'resource_exhausted',
  },
  CLOCK_IN_DOUBT: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 503,
    connect: 'unavailable',
  },
  BUFFER_FULL: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 429,
    connect: 'resource_exhausted',
  },
  PRODUCER_FENCED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  PRODUCER_SEQUENCE_GAP: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  PRODUCER_UNKNOWN: {
    outcome: 'unknown',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  PRODUCER_CONFLICT: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'failed_precondition',
  },
  EXPECTATION_FAILED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 412,
    connect: 'failed_precondition',
  },
  CHANGE_IN_PROGRESS: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 409,
    connect: 'aborted',
  },
  REPLICA_BEHIND: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 503,
    connect: 'unavailable',
  },
  APPEND_TIMEOUT: {
    outcome: 'unknown',
    retryable: false,
    otherNodeMayHelp: true,
    status: 504,
    connect: 'deadline_exceeded',
  },
  LEADERSHIP_LOST: {
    outcome: 'unknown',
    retryable: true,
    otherNodeMayHelp: true,
    status: 503,
    connect: 'aborted',
  },
  CANCELLED: {
    outcome: 'unknown',
    retryable: false,
    otherNodeMayHelp: true,
    status: 499,
    connect: 'canceled',
  },
  UNREACHABLE: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: true,
    status: 503,
    connect: 'unavailable',
  },
  CONNECTION_LOST: {
    outcome: 'unknown',
    retryable: true,
    otherNodeMayHelp: true,
    status: 503,
    connect: 'unavailable',
  },
  PARTITION_HALTED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 503,
    connect: 'data_loss',
  },
  RANGE_DAMAGED: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: false,
    status: 503,
    connect: 'unavailable',
  },
  FORBIDDEN_ORIGIN: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 403,
    connect: 'permission_denied',
  },
  UNAUTHENTICATED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 401,
    connect: 'unauthenticated',
  },
  PERMISSION_DENIED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 403,
    connect: 'permission_denied',
  },
  UNSUPPORTED: {
    outcome: 'not_stored',
    retryable: false,
    otherNodeMayHelp: false,
    status: 501,
    connect: 'unimplemented',
  },
  SHUTTING_DOWN: {
    outcome: 'not_stored',
    retryable: true,
    otherNodeMayHelp: true,
    status: 503,
    connect: 'unavailable',
  },
  INTERNAL: {
    outcome: 'unknown',
    retryable: false,
    otherNodeMayHelp: false,
    status: 500,
    connect: 'internal',
  },
}

const BRAND = Symbol.for('millrace.error')

/** Options of the constructor of `MillraceError`. */
export interface MillraceErrorOptions {
  /** The error that led to this one. */
  readonly cause?: unknown
  /** Replaces the outcome that the code implies, if more is known. */
  readonly outcome?: Outcome
  /** Overrides the error code's default for whether a retry can help. */
  readonly retryable?: boolean
  /** Machine-readable details, such as limits, valid ranges or the leader's address. */
  readonly details?: Readonly<Record<string, string | number | boolean>>
}

/** The only public error class of Millrace. `instanceof` also works between several installed copies of the package. */
export class MillraceError extends Error {
  /** The kind of error. Compare this code instead of the message. */
  readonly code: ErrorCode
  /** The outcome of a failed write: `not_stored`, or `unknown` if it may be stored. */
  readonly outcome: Outcome
  /** Whether the same call may succeed later. */
  readonly retryable: boolean
  /** Machine-readable details, such as limits, valid ranges or the leader's address. */
  readonly details: Readonly<Record<string, string | number | boolean>>

  constructor(code: ErrorCode, message: string, options: MillraceErrorOptions = {}) {
    super(message, 'cause' in options ? { cause: options.cause } : undefined)
    this.name = 'MillraceError'
    this.code = code
    this.outcome = options.outcome ?? ERRORS[code].outcome
    this.retryable = options.retryable ?? ERRORS[code].retryable
    this.details = options.details ?? {}
    Object.defineProperty(this, BRAND, { value: true })
  }

  /** Makes `instanceof` recognize errors from another copy of the SDK too. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && BRAND in value
  }
}

/**
 * Makes Node print the message, stack and code compactly. `cause` is omitted, because messages repeat its relevant
 * part.
 */
Object.defineProperty(MillraceError.prototype, Symbol.for('nodejs.util.inspect.custom'), {
  value(this: MillraceError, _depth: number, options: object, inspect: (value: unknown, options: object) => string) {
    // Omit the `results` of a bulk append; `details` has their counts.
    const { name, results: _results, details, ...members } = this as MillraceError & { readonly results?: unknown }
    const shown = { ...members, ...(Object.keys(details).length > 0 && { details }) }
    const stack = (this.stack ?? this.message).replace(/^(Uncaught )?\w*Error\b/, name)
    return `${stack} ${inspect(shown, { ...options, breakLength: Number.POSITIVE_INFINITY, compact: true })}`
  },
})

/** Whether an untrusted string is a Millrace error code. */
export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERRORS, code)
}

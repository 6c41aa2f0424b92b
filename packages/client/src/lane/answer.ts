/** The response to one batch, from a broker or the transport, and how the lane must react to it. Pure. */
import type { ErrorCode, MillraceError, Outcome, StoredBatch } from '@millrace/record'

/** Where a batch was stored. */
interface Stored {
  readonly ok: true
  readonly baseOffset: number
  /** The batch's append time on the leader's clock, in milliseconds since 1970. */
  readonly timestamp: number
  /** Records skipped as duplicates because their id is already stored. Absent if there are none. */
  readonly known?: StoredBatch['known']
  /** When scheduled records are due, milliseconds since 1970. */
  readonly dueTimes?: readonly number[]
}

/** Why a batch was not acknowledged. */
export interface Failure {
  readonly ok: false
  readonly code: ErrorCode
  readonly outcome: Outcome
  readonly retryable: boolean
  readonly message: string
  readonly details?: Readonly<Record<string, string | number | boolean>>
  /** With NOT_LEADER: the leader's client URL, if the broker knows it. */
  readonly leaderUrl?: string | undefined
  /** Whether some or all records of the batch were rejected for their key conditions, flows or schedules. */
  readonly refuses?: 'some' | 'all'
  /**
   * Set if the failure concerns only some records of the batch: each record's error, or undefined for a record that is
   * resent.
   */
  readonly errors?: readonly (MillraceError | undefined)[]
  /** Whether this is a transport failure and not a node's response. */
  readonly isConnectionFailure?: boolean
  /** Whether the batch was not sent because the client had no token. */
  readonly lacksToken?: boolean
  /** The underlying cause: the last rejection before a timeout, or a network error. */
  readonly cause?: Failure | Error | undefined
}

export type Answer = Stored | Failure

/**
 * How a lane reacts to a failed batch:
 *
 * - `retry`: resend it with the same sequence number once the lane has drained.
 * - `forgotten`: the partition no longer knows the producer.
 * - `conflict`: the sequence number is taken, so the batch fails and the epoch ends.
 * - `unmet`: records with failed key conditions, rejected jobs or invalid schedules fail, and the rest is resent.
 * - `terminal`: this batch fails, and later batches continue.
 */
export type Verdict = 'retry' | 'forgotten' | 'conflict' | 'unmet' | 'terminal'

export function verdictOf(failure: Failure): Verdict {
  if (failure.refuses !== undefined) return 'unmet'
  switch (failure.code) {
    case 'PRODUCER_UNKNOWN':
      return 'forgotten'
    case 'PRODUCER_CONFLICT':
    case 'PRODUCER_FENCED':
      return 'conflict'
    // Applications cannot retry timeouts and cancellations without risking duplicates, but the lane can, with the same
    // sequence number.
    case 'APPEND_TIMEOUT':
    case 'CANCELLED':
      return 'retry'
    default:
      return failure.retryable ? 'retry' : 'terminal'
  }
}

/** Creates the failure of a batch that has timed out. `cause` is the failure of its last attempt. */
export function timeoutFailure(cause: Failure | undefined): Failure {
  const why = cause === undefined ? '' : `; the last try: ${cause.message} (${cause.code})`
  return {
    ok: false,
    code: 'APPEND_TIMEOUT',
    outcome: 'unknown',
    retryable: false,
    message: `no acknowledgement within appendTimeoutMs${why}`,
    cause,
  }
}

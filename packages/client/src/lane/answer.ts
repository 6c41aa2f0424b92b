/**
 * What a broker (or the way to it) says about one batch, and what that means for the batch. Pure.
 */
import type { ErrorCode, MillraceError, Outcome, StoredBatch } from '@millrace/record'

/** Where a batch was stored. */
interface Stored {
  readonly ok: true
  readonly baseOffset: number
  /** Leader's time, milliseconds since 1970. */
  readonly timestamp: number
  /** Records that were not stored, because one with their id is there. Absent: none. */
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
  /** With NOT_LEADER: client URL of the leader, where the broker knows it. */
  readonly leaderUrl?: string | undefined
  /** How many records of the batch are refused for their conditions on keys, or for their flows. */
  readonly refuses?: 'some' | 'all'
  /** With refused jobs or unchecked conditions: the error of each record, or undefined for one that is sent again. */
  readonly errors?: readonly (MillraceError | undefined)[]
  /** No node has answered: it is a failure of the way there. */
  readonly isConnectionFailure?: boolean
  /** It was not sent, because the client had no token. */
  readonly lacksToken?: boolean
  /** What is behind it: the last refusal where time was over, or an error of the network. */
  readonly cause?: Failure | Error | undefined
}

export type Answer = Stored | Failure

/**
 * What to do about a failure:
 * `retry`: the same batch under the same number, once the lane has drained;
 * `forgotten`: the partition does not know the producer any more;
 * `conflict`: the number is taken, so this epoch is over; the batch fails;
 * `unmet`: conditions on keys do not hold, or jobs are refused; these records fail, and the rest of the batch goes on;
 * `terminal`: this batch fails, others go on.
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
    // Not for callers to retry, since they cannot do so without duplicates; under the same number we can.
    case 'APPEND_TIMEOUT':
    case 'CANCELLED':
      return 'retry'
    default:
      return failure.retryable ? 'retry' : 'terminal'
  }
}

/** What a batch gets when its time is over; `cause` is why the last try failed. */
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

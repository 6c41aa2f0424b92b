/** Maps Millrace errors to Kafka error codes and messages. */
import { BatchError, type BatchFault, KafkaError } from '@millrace/kafka'
import type { ErrorCode, MillraceError } from '@millrace/record'
import { toMillraceError } from '../../base/support/connect-error.ts'

export const KAFKA_ERRORS: Readonly<Record<ErrorCode, KafkaError>> = {
  INVALID_ARGUMENT: KafkaError.INVALID_REQUEST,
  INVALID_NAME: KafkaError.INVALID_TOPIC_EXCEPTION,
  RECORD_TOO_LARGE: KafkaError.MESSAGE_TOO_LARGE,
  CORRUPT_BATCH: KafkaError.CORRUPT_MESSAGE,
  UNDECODABLE: KafkaError.CORRUPT_MESSAGE,
  UNKNOWN_TOPIC: KafkaError.UNKNOWN_TOPIC_OR_PARTITION,
  UNKNOWN_PARTITION: KafkaError.UNKNOWN_TOPIC_OR_PARTITION,
  UNKNOWN_KEY: KafkaError.INVALID_REQUEST,
  UNKNOWN_FLOW: KafkaError.INVALID_REQUEST,
  TOPIC_EXISTS: KafkaError.TOPIC_ALREADY_EXISTS,
  TOPIC_REPLACED: KafkaError.UNKNOWN_TOPIC_OR_PARTITION,
  UNKNOWN_GROUP: KafkaError.GROUP_ID_NOT_FOUND,
  GROUP_DELETED: KafkaError.GROUP_ID_NOT_FOUND,
  GROUP_BEHIND: KafkaError.INVALID_REQUEST,
  SETTINGS_DIFFER: KafkaError.INVALID_REQUEST,
  RECORD_TAKEN_BACK: KafkaError.UNKNOWN_MEMBER_ID,
  JOB_NOT_DONE: KafkaError.INVALID_REQUEST,
  WAIT_TIMEOUT: KafkaError.INVALID_REQUEST,
  UNKNOWN_STREAM: KafkaError.INVALID_REQUEST,
  STREAM_ABANDONED: KafkaError.INVALID_REQUEST,
  STREAM_GONE: KafkaError.INVALID_REQUEST,
  STREAM_CLOSED: KafkaError.INVALID_REQUEST,
  STREAM_CONFLICT: KafkaError.INVALID_REQUEST,
  OFFSET_OUT_OF_RANGE: KafkaError.OFFSET_OUT_OF_RANGE,
  NOT_LEADER: KafkaError.NOT_LEADER_OR_FOLLOWER,
  NO_LEADER: KafkaError.LEADER_NOT_AVAILABLE,
  LEADER_STARTING: KafkaError.LEADER_NOT_AVAILABLE,
  THROTTLED: KafkaError.REQUEST_TIMED_OUT,
  DISK_FULL: KafkaError.KAFKA_STORAGE_ERROR,
  BUFFER_FULL: KafkaError.REQUEST_TIMED_OUT,
  SCHEDULE_FULL: KafkaError.REQUEST_TIMED_OUT,
  CLOCK_IN_DOUBT: KafkaError.REQUEST_TIMED_OUT,
  PRODUCER_FENCED: KafkaError.INVALID_PRODUCER_EPOCH,
  PRODUCER_SEQUENCE_GAP: KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER,
  PRODUCER_UNKNOWN: KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER,
  PRODUCER_CONFLICT: KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER,
  EXPECTATION_FAILED: KafkaError.INVALID_REQUEST,
  CHANGE_IN_PROGRESS: KafkaError.LEADER_NOT_AVAILABLE,
  REPLICA_BEHIND: KafkaError.LEADER_NOT_AVAILABLE,
  APPEND_TIMEOUT: KafkaError.REQUEST_TIMED_OUT,
  LEADERSHIP_LOST: KafkaError.REQUEST_TIMED_OUT,
  CANCELLED: KafkaError.REQUEST_TIMED_OUT,
  UNREACHABLE: KafkaError.NOT_LEADER_OR_FOLLOWER,
  CONNECTION_LOST: KafkaError.REQUEST_TIMED_OUT,
  PARTITION_HALTED: KafkaError.KAFKA_STORAGE_ERROR,
  RANGE_DAMAGED: KafkaError.KAFKA_STORAGE_ERROR,
  FORBIDDEN_ORIGIN: KafkaError.CLUSTER_AUTHORIZATION_FAILED,
  // The token expired mid-request. A retryable code makes the client log in again, which succeeds or reports the cause.
  UNAUTHENTICATED: KafkaError.REQUEST_TIMED_OUT,
  PERMISSION_DENIED: KafkaError.CLUSTER_AUTHORIZATION_FAILED,
  UNSUPPORTED: KafkaError.LEADER_NOT_AVAILABLE,
  SHUTTING_DOWN: KafkaError.NOT_LEADER_OR_FOLLOWER,
  INTERNAL: KafkaError.UNKNOWN_SERVER_ERROR,
}

const BATCH_FAULTS: Readonly<Record<BatchFault, KafkaError>> = {
  corrupt: KafkaError.CORRUPT_MESSAGE,
  'old-format': KafkaError.UNSUPPORTED_FOR_MESSAGE_FORMAT,
  transactional: KafkaError.INVALID_RECORD,
  several: KafkaError.INVALID_RECORD,
  'too-large': KafkaError.MESSAGE_TOO_LARGE,
  'unknown-compression': KafkaError.UNSUPPORTED_COMPRESSION_TYPE,
}

/** The kind of resource accessed, which selects the authorisation error code. */
type Subject = 'topic' | 'group' | 'cluster'

const DENIED: Readonly<Record<Subject, KafkaError>> = {
  topic: KafkaError.TOPIC_AUTHORIZATION_FAILED,
  group: KafkaError.GROUP_AUTHORIZATION_FAILED,
  cluster: KafkaError.CLUSTER_AUTHORIZATION_FAILED,
}

/** An error with a Kafka code that has no Millrace equivalent. */
export class KafkaRefusal extends Error {
  readonly code: KafkaError

  constructor(code: KafkaError, message: string) {
    super(message)
    this.name = 'KafkaRefusal'
    this.code = code
  }
}

export interface ErrorAnswer {
  readonly errorCode: KafkaError
  readonly errorMessage: string
}

/** Error messages echo request input, so they are truncated to fit a Kafka string. */
const MESSAGE_CHARACTERS_MAX = 1_000

export function errorAnswer(error: unknown, subject: Subject = 'topic'): ErrorAnswer {
  const { errorCode, errorMessage } = wholeAnswer(error, subject)
  return { errorCode, errorMessage: errorMessage.slice(0, MESSAGE_CHARACTERS_MAX) }
}

const TRANSIENT: ReadonlySet<KafkaError> = new Set([
  KafkaError.LEADER_NOT_AVAILABLE,
  KafkaError.NOT_LEADER_OR_FOLLOWER,
  KafkaError.REQUEST_TIMED_OUT,
])

/**
 * Maps errors of consumer group requests. Members retry COORDINATOR_NOT_AVAILABLE but give up on leader errors, so
 * transient errors become the former.
 */
export function coordinatorError(error: unknown, subject: Subject): KafkaError {
  const { errorCode } = wholeAnswer(error, subject)
  return TRANSIENT.has(errorCode) ? KafkaError.COORDINATOR_NOT_AVAILABLE : errorCode
}

function wholeAnswer(error: unknown, subject: Subject): ErrorAnswer {
  if (error instanceof KafkaRefusal) return { errorCode: error.code, errorMessage: error.message }
  if (error instanceof BatchError) return { errorCode: BATCH_FAULTS[error.fault], errorMessage: error.message }
  const known = toMillraceError(error)
  return { errorCode: codeOf(known, subject), errorMessage: known.message }
}

function codeOf({ code }: MillraceError, subject: Subject): KafkaError {
  return code === 'PERMISSION_DENIED' ? DENIED[subject] : KAFKA_ERRORS[code]
}

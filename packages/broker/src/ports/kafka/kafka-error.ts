/** What a Kafka client is told of an error of Millrace: one of the codes of its protocol, and the message where it has room. */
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
  RECORD_TAKEN_BACK: KafkaError.UNKNOWN_MEMBER_ID,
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
  // The token has ended during the request. The client tries again, and its next login succeeds or is told the cause.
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

/** What a client asked to change or see, which decides between the codes for a missing permission. */
type Subject = 'topic' | 'group' | 'cluster'

const DENIED: Readonly<Record<Subject, KafkaError>> = {
  topic: KafkaError.TOPIC_AUTHORIZATION_FAILED,
  group: KafkaError.GROUP_AUTHORIZATION_FAILED,
  cluster: KafkaError.CLUSTER_AUTHORIZATION_FAILED,
}

/** A refusal that Millrace itself has no code for. */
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

/** Messages repeat what a request has named, which may be longer than a text of the protocol can be. */
const MESSAGE_CHARACTERS_MAX = 1_000

export function errorAnswer(error: unknown, subject: Subject = 'topic'): ErrorAnswer {
  const { errorCode, errorMessage } = wholeAnswer(error, subject)
  return { errorCode, errorMessage: errorMessage.slice(0, MESSAGE_CHARACTERS_MAX) }
}

const PASSING: ReadonlySet<KafkaError> = new Set([
  KafkaError.LEADER_NOT_AVAILABLE,
  KafkaError.NOT_LEADER_OR_FOLLOWER,
  KafkaError.REQUEST_TIMED_OUT,
])

/** For requests about groups. Members try again for a coordinator that is not available, and give up for a partition without a leader. */
export function coordinatorError(error: unknown, subject: Subject): KafkaError {
  const { errorCode } = wholeAnswer(error, subject)
  return PASSING.has(errorCode) ? KafkaError.COORDINATOR_NOT_AVAILABLE : errorCode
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

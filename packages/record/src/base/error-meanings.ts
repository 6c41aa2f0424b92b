/**
 * The description of each error code, for the reference docs. Separate from the table of codes, so that browsers do not
 * load it.
 */
import type { ErrorCode } from './errors.ts'

export const ERROR_MEANINGS: Readonly<Record<ErrorCode, string>> = {
  INVALID_ARGUMENT: 'A value is not valid; the message names it and the rule.',
  INVALID_NAME: 'A topic name breaks the naming rule.',
  RECORD_TOO_LARGE: 'A record or record set exceeds its limit.',
  CORRUPT_BATCH: 'A batch does not match its checksum, or is not a valid record set; the message names the field.',
  UNDECODABLE: "A stored key or value does not have the format that the reader's codec expects.",
  UNKNOWN_TOPIC: 'There is no topic with this name.',
  UNKNOWN_PARTITION: 'The topic has no partition with this number.',
  UNKNOWN_KEY: 'The topic has no record with this key. Only over HTTP: the SDK returns `undefined`.',
  UNKNOWN_FLOW: 'No flow has this name, or it ended more than a day ago. Only over HTTP: the SDK returns `undefined`.',
  TOPIC_EXISTS: 'A topic with this name exists and has another configuration.',
  TOPIC_REPLACED:
    'The topic was deleted, and another one now has its name. Saved positions of the old topic are not valid in the new one.',
  UNKNOWN_GROUP: 'The topic has no consumer group with this name.',
  GROUP_DELETED: 'The consumer group was deleted while a worker used it.',
  GROUP_BEHIND: 'Consumer groups have not consumed the records that would be removed; the message names them.',
  SETTINGS_DIFFER:
    'The topic or consumer group exists with other settings, which this call may not change; the message has the remedy.',
  RECORD_TAKEN_BACK:
    'A record of a consumer group is no longer leased to the worker, because of a seek or because the worker was presumed dead: its result is ignored.',
  JOB_NOT_DONE:
    'The job that `groups.wait` waited for is parked, was dropped, cancelled or removed, has an unknown outcome, or does not exist; `details` say which.',
  WAIT_TIMEOUT: 'The job had not ended when the time limit of `groups.wait` passed. It may still run.',
  UNKNOWN_STREAM: 'The topic has no stream with this name: it was never created, was deleted, or has expired.',
  STREAM_GONE:
    'The stream was deleted and still has forks, or retention or a restore has removed the part that was asked for.',
  STREAM_ABANDONED: 'A read has reached the end of a stream whose writer lost its lease before closing it.',
  STREAM_CLOSED: 'The stream is closed and accepts no more data; the detail `offset` is its end.',
  STREAM_CONFLICT:
    'The stream exists with other settings or another content type, or `Stream-Seq` has not risen; the message says which.',
  OFFSET_OUT_OF_RANGE: 'The partition does not contain this offset; the message names the valid range.',
  NOT_LEADER: 'This node does not lead the partition; the details name the leader if it is known.',
  NO_LEADER: 'The partition has no leader at the moment.',
  LEADER_STARTING: 'A new leader has not applied the first entry of its term yet.',
  THROTTLED: 'A queue of the node has reached its limit.',
  DISK_FULL: 'Free space is below the disk reserve; appends are refused until there is more.',
  BUFFER_FULL: "The client's buffer is full.",
  SCHEDULE_FULL: 'A node has reached its limit of scheduled records or flows; the message names the limit.',
  CLOCK_IN_DOUBT: 'The clocks of the cluster disagree, so a delay cannot be converted to a due time.',
  PRODUCER_FENCED: 'A producer with the same id and a newer epoch has written.',
  PRODUCER_SEQUENCE_GAP: 'An earlier batch of this producer is missing.',
  PRODUCER_UNKNOWN: 'The partition no longer knows this producer, so it cannot tell a retry from a new batch.',
  PRODUCER_CONFLICT: 'Another batch was stored under the same producer id, epoch and sequence.',
  EXPECTATION_FAILED:
    'The condition of a conditional append does not hold. For a key, the detail `actual` is the offset of the conflicting record.',
  CHANGE_IN_PROGRESS: "Another change of the group's members is in progress; only one is possible at a time.",
  REPLICA_BEHIND:
    'A replica has not caught up: a new one did not do so in time and stays a learner; its log is still behind its state, so it cannot be read yet; its index by key is being built; or it has had no leader for 30 s.',
  APPEND_TIMEOUT: 'There was no answer within the time limit. The write may or may not be stored.',
  LEADERSHIP_LOST: 'The leader stepped down before it knew whether the write is committed.',
  CANCELLED: 'The caller cancelled the call after the write was sent.',
  UNREACHABLE: 'No broker could be reached; nothing was sent.',
  CONNECTION_LOST: 'The connection ended after the write was sent and before the answer arrived.',
  PARTITION_HALTED: 'All replicas of the partition have halted; the message says why.',
  RANGE_DAMAGED:
    "The requested records cannot be read from this replica's disk, and are being fetched from other replicas.",
  FORBIDDEN_ORIGIN:
    'The request came from a page of another origin, or had a foreign Host name; see http.allowedOrigins.',
  UNAUTHENTICATED:
    'The cluster does not know the caller: the token or certificate is missing, wrong, expired or revoked.',
  PERMISSION_DENIED: 'The identity of the caller lacks a permission; the message names it.',
  UNSUPPORTED:
    'This version does not support the request, some nodes must be upgraded first, or the topic needs `keys`.',
  SHUTTING_DOWN: 'The node or client is stopping.',
  INTERNAL: 'An internal error of Millrace; the message and the log contain details.',
}

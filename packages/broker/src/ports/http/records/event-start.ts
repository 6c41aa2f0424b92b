/**
 * Decides where a server-sent event stream begins. EventSource would retry a position that no longer exists
 * indefinitely, since it cannot choose another. So the client gets an error event about the missing records, and the
 * stream continues after them.
 */
import { MillraceError } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { parsePositions } from '../../../core/read/position-vector.ts'
import type { OpenRead } from '../../../core/read/read-event.ts'
import type { StartPosition } from '../../../core/read/start-position.ts'
import { type ReadQuery, readQuery } from '../read-request.ts'

export interface EventQuery extends ReadQuery {
  /** Errors that are sent to the client as events before the first record. */
  readonly notices: readonly MillraceError[]
}

const EARLIEST: StartPosition = { type: 'earliest' }

/**
 * @param replaced set if the position belongs to a deleted topic of this name
 * @throws MillraceError INVALID_ARGUMENT, UNKNOWN_PARTITION
 */
export function eventQuery(
  topic: TopicInfo,
  query: string,
  lastEventId: string | undefined,
  replaced: MillraceError | undefined,
): EventQuery {
  // The record limit `max` applies across reconnects, so the event id carries the remaining count. A request without
  // `max` is unlimited, whatever its event id says.
  const left = parsePositions(lastEventId ?? '')?.left ?? Number.POSITIVE_INFINITY
  const beginning = (position: string | undefined, notices: readonly MillraceError[]): EventQuery => {
    const asked = readQuery(topic, query, position)
    return { ...asked, max: Number.isFinite(asked.max) ? Math.min(asked.max, left) : asked.max, notices }
  }
  const startOver = (reason: MillraceError): EventQuery => beginning('earliest', [reason])
  if (replaced !== undefined) return startOver(replaced)
  try {
    return beginning(lastEventId, [])
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'TOPIC_REPLACED') return startOver(error)
    throw error
  }
}

/**
 * Opens a read of one partition.
 * @param signal cancels that read without ending the request
 */
export type OpenPartition = (partition: number, from: StartPosition, signal?: AbortSignal) => Promise<OpenRead>

/**
 * Opens every partition. If the records at a position were removed, the partition begins at its oldest record. A
 * position beyond the end is not from this log, so all partitions start over.
 *
 * @throws MillraceError as `open`, except OFFSET_OUT_OF_RANGE
 */
export async function openEvents(
  query: EventQuery,
  open: OpenPartition,
): Promise<{ readonly reads: readonly OpenRead[]; readonly notices: readonly MillraceError[] }> {
  const notices = [...query.notices]
  const firstAttempt = new AbortController()
  const openOne = async (partition: number): Promise<OpenRead> => {
    try {
      return await open(partition, query.from(partition), firstAttempt.signal)
    } catch (error) {
      if (!isRemoved(error)) throw error
      const read = await open(partition, EARLIEST, firstAttempt.signal)
      notices.push(withAdvice(error, `the stream continues at offset ${read.startOffset}`))
      return read
    }
  }
  try {
    return { reads: await Promise.all(query.partitions.map(openOne)), notices }
  } catch (error) {
    firstAttempt.abort()
    if (!isOutOfRange(error)) throw error
    const reason = 'the topic was deleted and created again, or restored; the stream starts over'
    const reads = await Promise.all(query.partitions.map(partition => open(partition, EARLIEST)))
    return { reads, notices: [...query.notices, withAdvice(error, reason)] }
  }
}

function isOutOfRange(error: unknown): error is MillraceError {
  return error instanceof MillraceError && error.code === 'OFFSET_OUT_OF_RANGE'
}

/** Whether the error is for an offset below the log start. Details from other nodes are strings and need converting. */
function isRemoved(error: unknown): error is MillraceError {
  return isOutOfRange(error) && Number(error.details.offset) < Number(error.details.logStartOffset)
}

function withAdvice(error: MillraceError, advice: string): MillraceError {
  const { code, message, details, outcome } = error
  return new MillraceError(code, `${message}: ${advice}`, { details, outcome, cause: error })
}

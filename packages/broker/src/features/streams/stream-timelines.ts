/**
 * Adds timeline ids, which identify the log's history across restores, to outgoing stream offsets, and checks them in
 * incoming ones. Partition leaders are unaware of timelines. A fork's inherited data uses the timeline of the source's
 * partition.
 */
import { MillraceError, timelineAt, timelineEnd, timelinesOf } from '@millrace/record'
import { foreignOffset, parseStreamOffset, type StreamPart, type StreamPlace, streamOffset } from '@millrace/topics'
import type { StreamRef } from './streams.ts'

/**
 * Converts a partition offset to a stream offset that includes the timeline.
 * @param owner the stream that stored the record at `offset`
 */
export function offsetIn(owner: StreamRef, part: Pick<StreamPlace, 'generation' | 'id'>, offset: number): string {
  return streamOffset(part, offset, timelineAt(timelinesOf(owner.topic, owner.partition), offset + 1))
}

/**
 * Checks that a stream position has survived all restores and recoveries.
 * @param name the stream that the caller reads
 * @throws MillraceError INVALID_ARGUMENT if the record before the position was lost
 */
export function checkTimeline(name: string, owner: StreamRef, place: StreamPlace): void {
  const { offset, timeline } = place
  if (timeline !== undefined && offset >= timelineEnd(timelinesOf(owner.topic, owner.partition), timeline))
    throw foreignOffset(name, place)
}

/**
 * Whether a restore or recovery after the fork's creation lost records that the fork inherits. Other records may have
 * those offsets now.
 */
export function isPartLost(fork: StreamRef, createdAt: number, owner: StreamRef, part: StreamPart): boolean {
  const timeline = timelineAt(timelinesOf(fork.topic, fork.partition), createdAt + 1)
  return part.end > part.created && part.end >= timelineEnd(timelinesOf(owner.topic, owner.partition), timeline)
}

/** Adds the timeline to the stream offset in a leader's error, since callers resume from that offset. */
export function withTimeline(owner: StreamRef, error: MillraceError): MillraceError {
  const { code, message, details, outcome, retryable } = error
  if (owner.topic.timelines === undefined || details.stream === undefined || typeof details.offset !== 'string')
    return error
  const place = parseStreamOffset(details.offset)
  if (typeof place === 'string') return error
  const offset = offsetIn(owner, place, place.offset)
  const options = { details: { ...details, offset }, outcome, retryable }
  return new MillraceError(code, message.replace(details.offset, offset), options)
}

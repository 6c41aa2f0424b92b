/** What a read of one partition is asked for and what it yields, on whichever node the partition is. */
import type { Frame, Semaphore } from '@millrace/record'
import type { KeyReadResult } from '@millrace/topics'
import type { ReadRoom } from './read-room.ts'
import type { StartPosition } from './start-position.ts'

export interface ReadOptions {
  readonly from: StartPosition
  /** Only the records of this key. The caller has checked that the topic has `keys`. */
  readonly key?: Uint8Array | undefined
  /** Wait for new records. Otherwise the read ends at the high watermark that it started with. */
  readonly live: boolean
  /** Read from this replica even if it does not lead. */
  readonly anyReplica: boolean
  /** With `anyReplica`: the replica must first apply the leader's commit index. Default false. */
  readonly linearizable?: boolean
  readonly batchBytesMax: number
  readonly idleMs: number
  /** Ends the read, when the reader disconnects or the node stops. */
  readonly signal: AbortSignal
  /** Limits how many partitions of a merged read hold a batch at the same time. */
  readonly turns?: Semaphore
  /** Where its batches are counted. Default: nowhere. */
  readonly room?: ReadRoom
}

/** Frames in order. The first one may begin before the requested offset. */
export interface FramesEvent {
  readonly type: 'frames'
  readonly frames: readonly Frame[]
  readonly nextOffset: number
  readonly highWatermark: number
}

/** Records of the key that is read, or compacted records. There may be none, and the read has still moved on. */
export interface RecordsEvent extends KeyReadResult {
  readonly type: 'records'
  /** Only for compacted records: the records that replace the missing ones lie below this offset. */
  readonly compactedBelow?: number
}

/** Keeps a quiet read alive. */
export interface IdleEvent {
  readonly type: 'idle'
  readonly highWatermark: number
  /** Only in a read by key, which moves on past the records of other keys. */
  readonly nextOffset?: number
}

export type BatchEvent = FramesEvent | RecordsEvent
export type ReadEvent = BatchEvent | IdleEvent

/** A read whose position was checked. */
export interface OpenRead {
  readonly partition: number
  readonly startOffset: number
  readonly logStartOffset: number
  readonly highWatermark: number
  /** Ends without an error when the signal fires. */
  readonly events: AsyncGenerator<ReadEvent>
}

/** @param end was a high watermark, so it is also the end of a frame */
export function cutAt<E extends BatchEvent>(event: E, end: number): E {
  const nextOffset = Math.min(event.nextOffset, end)
  return event.type === 'frames'
    ? { ...event, frames: event.frames.filter(({ header }) => header.baseOffset < end), nextOffset }
    : { ...event, records: event.records.filter(({ offset }) => offset < end), nextOffset }
}

/** A read that is not live must reach the records that have replaced those it would have got. Otherwise it would miss their keys. */
export function endAfter(event: ReadEvent, end: number): number {
  return event.type === 'records' ? Math.max(end, event.compactedBelow ?? 0) : end
}

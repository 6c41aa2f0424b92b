/** Options and events of a single-partition read, local or remote. */
import type { Frame, Semaphore } from '@millrace/record'
import type { KeyReadResult } from '@millrace/topics'
import type { ReadBudget } from './read-budget.ts'
import type { StartPosition } from './start-position.ts'

export interface ReadOptions {
  readonly from: StartPosition
  /** Restricts the read to this key. The caller has checked that the topic has `keys`. */
  readonly key?: Uint8Array | undefined
  /** Wait for new records. Otherwise the read ends at the high watermark that it started with. */
  readonly live: boolean
  /** Read from this replica even if it does not lead. */
  readonly anyReplica: boolean
  /**
   * Whether a read from a follower (`anyReplica`) first waits until it has applied the leader's commit index. Default
   * false.
   */
  readonly linearizable?: boolean
  readonly batchBytesMax: number
  readonly idleMs: number
  /** Ends the read, when the reader disconnects or the node stops. */
  readonly signal: AbortSignal
  /** Limits how many partitions of a merged read hold a batch at the same time. */
  readonly turns?: Semaphore
  /** Memory budget that the read's batches are charged to. Default: they are not counted. */
  readonly budget?: ReadBudget
}

/** Frames in order. The first one may begin before the requested offset. */
export interface FramesEvent {
  readonly type: 'frames'
  readonly frames: readonly Frame[]
  readonly nextOffset: number
  readonly highWatermark: number
}

/** Decoded records from a read by key or a compacted range. The list may be empty while the position still advances. */
export interface RecordsEvent extends KeyReadResult {
  readonly type: 'records'
  /** Set for compacted ranges: the records that supersede the removed ones lie below this offset. */
  readonly compactedBelow?: number
}

/** Heartbeat of a live read without new records. */
export interface IdleEvent {
  readonly type: 'idle'
  readonly highWatermark: number
  /** The reader's new position. Set only in a read by key, which skips the records of other keys. */
  readonly nextOffset?: number
}

export type BatchEvent = FramesEvent | RecordsEvent
export type ReadEvent = BatchEvent | IdleEvent

/** An open partition read whose start offset has been validated. */
export interface OpenRead {
  readonly partition: number
  readonly startOffset: number
  readonly logStartOffset: number
  readonly highWatermark: number
  /** The read's events. They end without an error when the signal fires. */
  readonly events: AsyncGenerator<ReadEvent>
}

/**
 * Truncates a read event at an offset.
 * @param end a former high watermark, and therefore a frame boundary
 */
export function cutAt<E extends BatchEvent>(event: E, end: number): E {
  const nextOffset = Math.min(event.nextOffset, end)
  return event.type === 'frames'
    ? { ...event, frames: event.frames.filter(({ header }) => header.baseOffset < end), nextOffset }
    : { ...event, records: event.records.filter(({ offset }) => offset < end), nextOffset }
}

/**
 * Extends the end of a non-live read over the records that supersede compacted ones. Otherwise the read would miss
 * those keys.
 */
export function endAfter(event: ReadEvent, end: number): number {
  return event.type === 'records' ? Math.max(end, event.compactedBelow ?? 0) : end
}

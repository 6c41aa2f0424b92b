/** The queued operations on a stream, and the rules for batching them into one call. Pure. */
import type { StreamCall } from './stream-calls.ts'
import type { StreamFormat } from './stream-values.ts'

/** The state of a stream handle that `StreamWriter` uses. */
export interface StreamHandle extends StreamFormat {
  /**
   * Id of the stream to which the handle is bound. Undefined if it is unbound and may create the stream; 0 if an older
   * node reported no id.
   */
  streamId: bigint | undefined
  /** Whether this stream handle created the stream with a lease, and is therefore its only writer. */
  hasLease?: boolean
}

export interface AppendChange {
  readonly type: 'append'
  readonly handle: StreamHandle
  /** The encoded value. Undefined if the append only closes the stream. */
  readonly data: Uint8Array | undefined
  readonly closes: boolean
}

/** A stream operation other than an append. It is never batched. */
export interface OtherChange {
  readonly type: 'create' | 'delete' | 'fork' | 'abandon'
  readonly handle: StreamHandle
  readonly send: StreamCall<unknown>['send']
}

/** A deletion that erases the stream. It has its own queue and time limit, so `appendTimeoutMs` does not apply. */
interface ErasingChange {
  readonly type: 'delete'
  readonly handle: StreamHandle
  readonly run: (closed: AbortSignal) => Promise<unknown>
}

export type StreamChange = AppendChange | OtherChange | ErasingChange

/**
 * Maximum bytes of a batched call. Far enough below the record size limit that a node neither splits the body nor packs
 * its messages into one record.
 */
const CALL_BYTES_MAX = 524_288

/**
 * Number of stream operations at the front of the queue to batch into the next call; at least one.
 * @param queue the operations, each with its size as a record
 */
export function sharedCount(queue: Iterable<{ readonly change: StreamChange; readonly bytes: number }>): number {
  let count = 0
  let sum = 0
  let previous: StreamChange | undefined
  for (const { change, bytes } of queue) {
    sum += bytes
    if (previous !== undefined && (sum > CALL_BYTES_MAX || !mayFollow(previous, change))) break
    previous = change
    count++
  }
  return count
}

/**
 * Whether `change` closes or deletes the stream through a handle other than the lease-holding `writer`. Such a change
 * proceeds even if the writer's earlier appends fail.
 */
export function stops(change: StreamChange, writer: StreamHandle): boolean {
  const onlyEnds = change.type === 'delete' || (change.type === 'append' && change.data === undefined)
  return onlyEnds && writer.hasLease === true && change.handle !== writer
}

function mayFollow(previous: StreamChange, next: StreamChange): boolean {
  if (previous.type !== 'append' || next.type !== 'append' || previous.closes) return false
  const { framing, contentType, streamId } = previous.handle
  if (stops(next, previous.handle) || streamId !== next.handle.streamId) return false
  if (framing !== next.handle.framing || contentType !== next.handle.contentType) return false
  return framing !== 'whole' || next.data === undefined
}

/** What waits in the queue of a stream, and which of it shares a call. Pure. */
import type { StreamCall } from './stream-calls.ts'
import type { StreamFormat } from './stream-values.ts'

/** What the writer needs of a handle. */
export interface StreamHandle extends StreamFormat {
  /** The stream that the handle changes. Undefined: it has not seen one, and may create it. 0: an earlier node has not named it. */
  streamId: bigint | undefined
  /** Whether it has created a stream with a lease, and so is its only writer. */
  hasLease?: boolean
}

export interface AppendChange {
  readonly type: 'append'
  readonly handle: StreamHandle
  /** Undefined: it only closes. */
  readonly data: Uint8Array | undefined
  readonly closes: boolean
}

/** Has a call of its own. */
export interface OtherChange {
  readonly type: 'create' | 'delete' | 'fork' | 'abandon'
  readonly handle: StreamHandle
  readonly send: StreamCall<unknown>['send']
}

export type StreamChange = AppendChange | OtherChange

/** Far enough below the limit of a record that a node neither cuts the body nor packs its messages. */
const CALL_BYTES_MAX = 524_288

/**
 * How many changes at the front of a queue go into the next call: one at least.
 *
 * @param queue with the size of each as a record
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

/** Whether a change ends the stream of a writer from outside, whatever that writer has stored. */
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

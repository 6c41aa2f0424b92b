/**
 * The send queue of one stream, bounded by bytes.
 *
 * Messages are encoded only when the stream can accept them, so that queued ones are batched. Bytes count as queued
 * until the stream has flushed them, so a peer that stops reading fills only its own queue. A push that does not fit is
 * refused as a whole.
 */
import { Fifo } from '@millrace/record'
import { ALONE_BYTES_MIN } from '../peer-send-queues.ts'
import type { GroupMessage, QuietBeat } from '../transport.ts'
import { appendBytes } from '../wire/append-codec.ts'

/** `M` is the encoded message type that the stream accepts. */
export interface StreamQueueOptions<
  T extends GroupMessage | QuietBeat,
  M extends { readonly length: number } = Buffer,
> {
  readonly queueBytesMax: number
  readonly encode: (items: readonly T[]) => M
  /** Writes one message to the stream, and calls `flushed` when the socket has accepted it. */
  readonly write: (message: M, flushed: () => void) => void
}

/** Maximum frame bytes in one stream message. A single larger frame is still sent. */
const BATCH_BYTES_MAX = 1024 * 1024
/** Limit on bytes written to the stream but not flushed: enough to keep a socket busy during the next turn. */
const UNFLUSHED_BYTES_MAX = 4 * 1024 * 1024
const SMALL_MESSAGE_BYTES = 48
const LEFT_GROUP_BYTES = 4

export class StreamQueue<T extends GroupMessage | QuietBeat, M extends { readonly length: number } = Buffer> {
  readonly #options: StreamQueueOptions<T, M>
  readonly #waiting = new Fifo<T>()
  #waitingBytes = 0
  #unflushedBytes = 0
  #closed = false

  constructor(options: StreamQueueOptions<T, M>) {
    this.#options = options
  }

  get queuedBytes(): number {
    return this.#waitingBytes + this.#unflushedBytes
  }

  /** @returns false if nothing was queued, because the queue is full or closed */
  push(items: readonly T[]): boolean {
    let bytes = 0
    for (const item of items) bytes += itemBytes(item)
    if (this.#closed || (this.queuedBytes > 0 && this.queuedBytes + bytes > this.#options.queueBytesMax)) return false
    for (const item of items) this.#waiting.push(item)
    this.#waitingBytes += bytes
    this.#pump()
    return true
  }

  /** Drops all queued messages. Later flush callbacks have no effect. */
  close(): void {
    this.#closed = true
    this.#waiting.clear()
    this.#waitingBytes = 0
  }

  #pump(): void {
    while (!this.#closed && this.#waiting.length > 0 && this.#unflushedBytes < UNFLUSHED_BYTES_MAX) {
      const batch = this.#takeBatch()
      const message = this.#options.encode(batch)
      const { length } = message
      this.#unflushedBytes += length
      this.#options.write(message, () => {
        this.#unflushedBytes -= length
        this.#pump()
      })
    }
  }

  #takeBatch(): readonly T[] {
    const batch: T[] = []
    let bytes = 0
    while (this.#waiting.length > 0) {
      const more = itemBytes(this.#waiting.first!)
      if (bytes > 0 && (bytes + more > BATCH_BYTES_MAX || more >= ALONE_BYTES_MIN)) break
      bytes += more
      batch.push(this.#waiting.shift()!)
      if (more >= ALONE_BYTES_MIN) break
    }
    this.#waitingBytes -= bytes
    return batch
  }
}

function itemBytes(item: GroupMessage | QuietBeat): number {
  if (!('message' in item)) return SMALL_MESSAGE_BYTES + item.left.length * LEFT_GROUP_BYTES
  return item.message.type === 'append' ? appendBytes(item.message) : SMALL_MESSAGE_BYTES
}

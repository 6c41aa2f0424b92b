/**
 * Messages on their way into one stream, bounded by bytes.
 *
 * They are encoded when the stream can take them, so that what waits travels together. Bytes count as queued until the
 * stream says that they are flushed: a peer that stops reading fills its own queue and nothing else. What does not fit
 * is refused as a whole.
 */
import { Fifo } from '@millrace/record'
import { ALONE_BYTES_MIN } from '../outbox.ts'
import type { GroupMessage, QuietBeat } from '../transport.ts'
import { appendBytes } from '../wire/append-codec.ts'

/** `M`: a message as the stream takes it. */
export interface SendQueueOptions<T extends GroupMessage | QuietBeat, M extends { readonly length: number } = Buffer> {
  readonly queueBytesMax: number
  readonly encode: (items: readonly T[]) => M
  /** Writes one message to the stream and calls `flushed` when the stream has passed it on. */
  readonly write: (message: M, flushed: () => void) => void
}

/** Bytes of the frames in one message of the stream; a single larger frame is still sent. */
const BATCH_BYTES_MAX = 1024 * 1024
/** Handed to the stream and not flushed: enough to keep a socket busy while the next turn is made. */
const UNFLUSHED_BYTES_MAX = 4 * 1024 * 1024
const SMALL_MESSAGE_BYTES = 48
const LEFT_GROUP_BYTES = 4

export class SendQueue<T extends GroupMessage | QuietBeat, M extends { readonly length: number } = Buffer> {
  readonly #options: SendQueueOptions<T, M>
  readonly #waiting = new Fifo<T>()
  #waitingBytes = 0
  #unflushedBytes = 0
  #closed = false

  constructor(options: SendQueueOptions<T, M>) {
    this.#options = options
  }

  get queuedBytes(): number {
    return this.#waitingBytes + this.#unflushedBytes
  }

  /** @returns false when there was no room, or the stream is closed, and nothing was taken */
  push(items: readonly T[]): boolean {
    let bytes = 0
    for (const item of items) bytes += itemBytes(item)
    if (this.#closed || (this.queuedBytes > 0 && this.queuedBytes + bytes > this.#options.queueBytesMax)) return false
    for (const item of items) this.#waiting.push(item)
    this.#waitingBytes += bytes
    this.#pump()
    return true
  }

  /** Drops everything that waits. Later callbacks have no effect. */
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

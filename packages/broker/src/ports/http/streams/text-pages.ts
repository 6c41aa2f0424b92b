/**
 * Decodes a text stream for server-sent events. A chunk may end inside a UTF-8 character, but an event cannot. Such a
 * chunk is held until the next arrives, so that an event's offset marks exactly the end of its text and a resuming
 * reader loses nothing.
 */
import type { StreamPage } from '../../../features/streams/streams.ts'

/**
 * Maximum size of the chunks held back because they end inside a UTF-8 character. Beyond it, or when the stream is
 * idle, only the incomplete character is held back.
 */
const WAITING_BYTES_MAX = 65_536
const NOTHING = new Uint8Array(0)

export interface TextPart {
  readonly text: string
  readonly offset: string
}

export class TextPages {
  #waiting: Uint8Array = NOTHING
  #endedWithCr = false

  /**
   * Decodes a text stream's next chunks.
   * @returns the text to send, or undefined if all of it must wait for the rest of a UTF-8 character
   */
  take(page: StreamPage): TextPart | undefined {
    const bytes = Buffer.concat([this.#waiting, ...page.chunks.map(({ data }) => data)])
    const { end, offset } = cutOf(page, bytes)
    // Copy the unsent bytes, so that they do not pin the whole buffer in memory.
    this.#waiting = end === bytes.length ? NOTHING : new Uint8Array(bytes.subarray(end))
    if (offset === undefined) return undefined
    // Treat CR LF as one line ending, even when it is split across two events.
    const start = this.#endedWithCr && bytes[0] === 0x0a ? 1 : 0
    if (end > 0) this.#endedWithCr = bytes[end - 1] === 0x0d
    return { text: bytes.toString('utf8', start, end), offset }
  }
}

/** Returns how many bytes to send now and the stream offset after them; no offset if there is nothing to send. */
function cutOf({ chunks, offset, isClosed }: StreamPage, bytes: Uint8Array): { end: number; offset?: string } {
  const incomplete = isClosed ? 0 : incompleteBytes(bytes, bytes.length)
  let end = bytes.length
  for (let i = chunks.length - 1; incomplete > 0 && i >= 0; i--) {
    end = i === 0 ? 0 : end - chunks[i]!.data.length
    if (bytes.length - end > WAITING_BYTES_MAX) break
    if (i === 0) return { end }
    if (incompleteBytes(bytes, end) === 0) return { end, offset: chunks[i - 1]!.offset }
  }
  return { end: bytes.length - incomplete, offset }
}

/** Number of bytes before `end` that belong to a UTF-8 character continuing past it. */
function incompleteBytes(bytes: Uint8Array, end: number): number {
  for (let count = 1; count <= Math.min(3, end); count++) {
    const byte = bytes[end - count]!
    if (byte < 0x80) return 0
    if (byte < 0xc0) continue
    const length = byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4
    return count < length ? count : 0
  }
  return 0
}

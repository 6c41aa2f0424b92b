/**
 * Turns the pages of a text stream into text for events. A chunk may end inside a character, which no event can. Such a
 * chunk waits for the next one, so that the offset of an event is exactly where its text ends, and a reader that goes on
 * from there loses nothing.
 */
import type { StreamPage } from '../../../features/streams/streams.ts'

/** Of chunks that wait. Beyond it, and when the stream is idle, only the bytes of the incomplete character wait. */
const WAITING_BYTES_MAX = 65_536
const NOTHING = new Uint8Array(0)

export interface TextPart {
  readonly text: string
  readonly offset: string
}

export class TextPages {
  #waiting: Uint8Array = NOTHING
  #endedWithCr = false

  /** @returns undefined if all of the page waits */
  take(page: StreamPage): TextPart | undefined {
    const bytes = Buffer.concat([this.#waiting, ...page.chunks.map(({ data }) => data)])
    const { end, offset } = cutOf(page, bytes)
    // A copy, which does not keep the page in memory.
    this.#waiting = end === bytes.length ? NOTHING : new Uint8Array(bytes.subarray(end))
    if (offset === undefined) return undefined
    // CR LF is one line end, also in two events.
    const start = this.#endedWithCr && bytes[0] === 0x0a ? 1 : 0
    if (end > 0) this.#endedWithCr = bytes[end - 1] === 0x0d
    return { text: bytes.toString('utf8', start, end), offset }
  }
}

/** How many of the bytes are sent now, and the offset behind them; no offset if there is nothing to send. */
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

/** How many bytes before `end` belong to a character of UTF-8 that goes on behind it. */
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

/**
 * Reads a file sequentially, one buffer at a time. Views that were returned stay valid: each part of the file gets a
 * new buffer, so frames can be kept without copying them. What is left of the old buffer is copied to the front of the
 * next one, so no byte is read from the file twice.
 *
 * With a {@link ReadAhead}, the next part is read while the caller still uses the current one. This starts with the
 * second part, so that a short read stays short.
 */
import type { DiskFile } from './disk.ts'

/** A read-ahead is larger than a regular file read by this factor, which makes long sequential reads cheaper. */
const AHEAD_FACTOR = 2
/**
 * Upper bound on the bytes from the end of one frame to the end of the next frame's header. Only this much is read
 * beyond a long frame, so that little must be copied to the next buffer.
 */
const BETWEEN_BYTES = 4_096

/** Starts a read-ahead that may outlast the caller's use of the file. Returns null if none can start now. */
export type ReadAhead = (into: Uint8Array, position: number) => Promise<number> | null

/** A read-ahead in flight: `count` bytes of the file from `start`. */
interface Ahead {
  readonly start: number
  readonly buffer: Uint8Array
  /** Space at the front of the read-ahead buffer for the beginning of a frame that starts in the previous buffer. */
  readonly headroom: number
  /** Bytes read, or null if the read-ahead failed. The regular read of those bytes then reports the error. */
  readonly count: Promise<number | null>
}

export class FileWindow {
  readonly #chunkBytes: number
  readonly #readAhead: ReadAhead | null
  #file: DiskFile
  /** Nothing is read beyond this position, so small files need only small buffers. */
  #end: number
  #bytes: Uint8Array = new Uint8Array(0)
  #start = 0
  #ahead: Ahead | null = null
  #chunksRead = 0
  /**
   * Length of the longest range requested recently, as an estimate for the next frame that does not fit into the
   * buffer.
   */
  #longestLoad = 0

  constructor(file: DiskFile, chunkBytes: number, end: number, readAhead: ReadAhead | null = null) {
    this.#file = file
    this.#chunkBytes = chunkBytes
    this.#end = end
    this.#readAhead = readAhead
  }

  /** Switches to a new descriptor of the same file, which may have grown. Keeps the buffered bytes. */
  reopen(file: DiskFile, end: number): void {
    this.#file = file
    this.#end = end
  }

  /** The buffered part of the file. */
  get bytes(): Uint8Array {
    return this.#bytes
  }

  /** The buffer offset of the file range [position, position + length), or -1 if {@link load} must read it first. */
  offsetOf(position: number, length: number): number {
    const at = position - this.#start
    return at >= 0 && at + length <= this.#bytes.length ? at : -1
  }

  /** The bytes [position, position + length) of the file; fewer only at its end. */
  async load(position: number, length: number): Promise<Uint8Array> {
    if (this.offsetOf(position, length) < 0) await this.#advance(position, length)
    const at = position - this.#start
    return this.#bytes.subarray(at, at + length)
  }

  /** Memory held by the current buffer and the read-ahead buffer. */
  get heldBytes(): number {
    return this.#bytes.buffer.byteLength + (this.#ahead?.buffer.byteLength ?? 0)
  }

  async #advance(position: number, length: number): Promise<void> {
    this.#longestLoad = Math.max(length, this.#longestLoad - (this.#longestLoad >>> 3))
    await this.#takeAhead(position)
    if (this.offsetOf(position, length) < 0) await this.#read(position, length)
    this.#chunksRead++
    this.#startAhead(this.#start + this.#bytes.length - position - length)
  }

  /** The buffered bytes from file position `position` on. */
  #held(position: number): Uint8Array {
    const at = position - this.#start
    return at >= 0 && at < this.#bytes.length ? this.#bytes.subarray(at) : new Uint8Array(0)
  }

  async #takeAhead(position: number): Promise<void> {
    const ahead = this.#ahead
    if (ahead === null) return
    this.#ahead = null
    const count = await ahead.count
    const held = this.#held(position)
    if (count === null || position + held.length !== ahead.start) return
    this.#bytes = joined(held, ahead.buffer.subarray(0, ahead.headroom + count), ahead.headroom)
    this.#start = position
  }

  async #read(position: number, length: number): Promise<void> {
    const held = this.#held(position)
    const from = position + held.length
    const wanted = Math.max(length - held.length, this.#chunkBytes)
    const fresh = Math.max(0, Math.min(wanted, this.#end - from))
    const bytes = uninitialized(held.length + fresh)
    bytes.set(held)
    const count = fresh === 0 ? 0 : await this.#file.read(bytes.subarray(held.length), from)
    this.#bytes = bytes.subarray(0, held.length + count)
    this.#start = position
  }

  /**
   * Starts the next read-ahead.
   * @param spare bytes already buffered beyond the requested range
   */
  #startAhead(spare: number): void {
    const start = this.#start + this.#bytes.length
    const many = this.#chunkBytes * AHEAD_FACTOR
    const isLong = this.#longestLoad >= many
    // Read ahead either many short frames or the remainder of one long frame. Both leave little to copy to the next
    // buffer.
    const wanted = isLong ? Math.max(this.#chunkBytes, this.#longestLoad + BETWEEN_BYTES - spare) : many
    const length = Math.min(wanted, this.#end - start)
    if (this.#readAhead === null || this.#chunksRead < 2 || this.#ahead !== null || length <= 0) return
    const headroom = isLong ? 2 * BETWEEN_BYTES : this.#longestLoad
    const buffer = uninitialized(headroom + length)
    const reading = this.#readAhead(buffer.subarray(headroom), start)
    if (reading !== null) this.#ahead = { start, buffer, headroom, count: reading.catch(() => null) }
  }
}

/**
 * Prepends the bytes left over from the previous buffer to newly read ones, in place if the new buffer has enough
 * headroom.
 */
function joined(held: Uint8Array, buffer: Uint8Array, headroom: number): Uint8Array {
  if (held.length <= headroom) {
    buffer.set(held, headroom - held.length)
    return buffer.subarray(headroom - held.length)
  }
  const bytes = uninitialized(held.length + buffer.length - headroom)
  bytes.set(held)
  bytes.set(buffer.subarray(headroom), held.length)
  return bytes
}

/** Allocates memory without zeroing it, and never from the pool that Node's small buffers share. */
function uninitialized(length: number): Uint8Array {
  const buffer = Buffer.allocUnsafeSlow(length)
  return new Uint8Array(buffer.buffer, buffer.byteOffset, length)
}

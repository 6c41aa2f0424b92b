/**
 * One circular buffer with copies of all Raft groups' durable frames, so that the originals are garbage-collected in
 * the young generation.
 */
import { decodeFrameHeader, Fifo, type Frame, frameBytes } from '@millrace/record'

export interface RingUser {
  /** Called just before the ring buffer overwrites the frame at `position`, while it can still be copied. */
  evict(index: number, position: number): void
}

export class FrameRing {
  readonly #size: number
  #buffer: Buffer | undefined
  /** The ring's write position, which keeps increasing across wrap-arounds. */
  #end = 0
  /** The ring buffer position, Raft index and owning log of each cached frame, oldest first. */
  readonly #positions = new Fifo<number>()
  readonly #indexes = new Fifo<number>()
  readonly #owners = new Fifo<RingUser>()

  constructor(size: number) {
    this.#size = size
  }

  /**
   * Copies a frame into the ring buffer, overwriting the oldest frames.
   * @returns its position, or undefined if it is larger than the buffer
   */
  add(owner: RingUser, { header, bytes }: Frame): number | undefined {
    const size = this.#size
    if (bytes.length > size) return undefined
    const left = size - (this.#end % size)
    const position = bytes.length > left ? this.#end + left : this.#end
    this.#end = position + bytes.length
    while ((this.#positions.first ?? position) < this.#end - size)
      this.#owners.shift()!.evict(this.#indexes.shift()!, this.#positions.shift()!)
    this.#buffer ??= Buffer.allocUnsafeSlow(size)
    this.#buffer.set(bytes, position % size)
    this.#positions.push(position)
    this.#indexes.push(header.index)
    this.#owners.push(owner)
    return position
  }

  /** Returns a view into the ring buffer, valid only until the next `add`. */
  view(position: number): Frame {
    return frameAt(this.#buffer!, position % this.#size)
  }
}

/** Copies the frames into one new buffer. */
export function copyFrames(views: readonly Frame[]): readonly Frame[] {
  const copy = Buffer.concat(views.map(({ bytes }) => bytes))
  const frames: Frame[] = []
  for (let at = 0; at < copy.length; at += frames.at(-1)!.bytes.length) frames.push(frameAt(copy, at))
  return frames
}

function frameAt(bytes: Uint8Array, start: number): Frame {
  const header = decodeFrameHeader(bytes, start)
  if (typeof header === 'string') throw new RangeError(`a frame in the tail cache cannot be decoded: ${header}`)
  return { header, bytes: bytes.subarray(start, start + frameBytes(header.payloadLength)) }
}

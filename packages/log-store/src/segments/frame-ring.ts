/**
 * Copies of durable frames of all groups in one circular buffer, so that the frames themselves can be collected young.
 *
 * Invariant: no view on the buffer leaves this module. Readers get copies, which later frames cannot overwrite.
 */
import { decodeFrameHeader, Fifo, type Frame, frameBytes, lastWhere } from '@millrace/record'

export class FrameRing {
  readonly #size: number
  #buffer: Buffer | undefined
  /** Positions count on over all laps. */
  #end = 0
  /** The position and the owner of each frame, oldest first. */
  readonly #positions = new Fifo<number>()
  readonly #owners = new Fifo<RingFrames>()

  constructor(size: number) {
    this.#size = size
  }

  /** Overwrites the oldest frames. @returns its position; undefined if the frame is larger than the ring */
  add(owner: RingFrames, { bytes }: Frame): number | undefined {
    const size = this.#size
    if (bytes.length > size) return undefined
    const left = size - (this.#end % size)
    const position = bytes.length > left ? this.#end + left : this.#end
    this.#end = position + bytes.length
    while ((this.#positions.first ?? position) < this.#end - size) this.#owners.shift()!.evict(this.#positions.shift()!)
    this.#buffer ??= Buffer.allocUnsafeSlow(size)
    this.#buffer.set(bytes, position % size)
    this.#positions.push(position)
    this.#owners.push(owner)
    return position
  }

  /** The frame is valid until the next `add`. */
  view(position: number): Frame {
    return frameAt(this.#buffer!, position % this.#size)
  }
}

/** The consecutive frames that one group has in the ring. */
export class RingFrames {
  readonly #ring: FrameRing
  readonly #positions = new Fifo<number>()
  #first = 0

  constructor(ring: FrameRing) {
    this.#ring = ring
  }

  add(frame: Frame): void {
    const { index } = frame.header
    if (index !== this.#first + this.#positions.length) {
      this.#positions.clear()
      this.#first = index
    }
    const position = this.#ring.add(this, frame)
    if (position !== undefined) this.#positions.push(position)
  }

  evict(position: number): void {
    if (this.#positions.first !== position) return
    this.#positions.shift()
    this.#first++
  }

  /** Forgets the frames from `index` on. That is rare, so the earlier ones go too. */
  cutFrom(index: number): void {
    if (index < this.#first + this.#positions.length) this.#positions.clear()
  }

  /** Frames [from, to) up to `bytesMax` bytes, at least one; null if `from` is not in the ring. */
  slice(from: number, to: number, bytesMax: number): readonly Frame[] | null {
    if (from < this.#first) return null
    const views: Uint8Array[] = []
    const end = Math.min(to - this.#first, this.#positions.length)
    for (let at = from - this.#first, total = 0; at < end; at++) {
      const { bytes } = this.#ring.view(this.#positions.at(at)!)
      total += bytes.length
      if (total > bytesMax && views.length > 0) break
      views.push(bytes)
    }
    if (views.length === 0) return null
    const copy = Buffer.concat(views)
    const frames: Frame[] = []
    for (let at = 0; at < copy.length; at += frames.at(-1)!.bytes.length) frames.push(frameAt(copy, at))
    return frames
  }

  /** The index of the last frame for which `reached` is false. It must be false for all earlier frames too. */
  lastUnreached(reached: (frame: Frame) => boolean): number | undefined {
    const position = lastWhere(this.#positions, at => !reached(this.#ring.view(at)))
    return position === undefined ? undefined : this.#ring.view(position).header.index
  }
}

function frameAt(bytes: Uint8Array, start: number): Frame {
  const header = decodeFrameHeader(bytes, start)
  if (typeof header === 'string') throw new RangeError(`a frame in the tail cache cannot be decoded: ${header}`)
  return { header, bytes: bytes.subarray(start, start + frameBytes(header.payloadLength)) }
}

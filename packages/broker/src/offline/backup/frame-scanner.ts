/** Parses frames from the chunks of a file, and checks that each frame is valid and follows the previous one. */
import type { LogPosition } from '@millrace/log-store'
import { frameMisfit, positionAfter } from '@millrace/log-store/offline'
import { decodeFrame, FRAME_HEADER_BYTES, type Frame } from '@millrace/record'

export class FrameScanner {
  readonly #group: number
  #at: LogPosition
  #carried: Buffer = Buffer.alloc(0)
  /** File offset of the unparsed bytes carried over from the previous chunk. */
  #position = 0
  #fault: string | undefined

  /** @param base position that the first frame must follow */
  constructor(group: number, base: LogPosition) {
    this.#group = group
    this.#at = base
  }

  /** Position after the last valid frame. */
  get at(): LogPosition {
    return this.#at
  }

  /** Describes the first damaged frame. Nothing after it is parsed. */
  get fault(): string | undefined {
    return this.#fault
  }

  /** Returns the frames that `chunk` completes. They are views on memory that is not reused. */
  push(chunk: Buffer): Frame[] {
    const frames: Frame[] = []
    if (this.#fault !== undefined) return frames
    const bytes = this.#carried.length === 0 ? chunk : Buffer.concat([this.#carried, chunk])
    let start = 0
    while (bytes.length - start >= FRAME_HEADER_BYTES) {
      const frame = decodeFrame(bytes, start)
      if (frame === 'short') break
      const fault = typeof frame === 'string' ? frame : frameMisfit(frame, this.#at, this.#group)
      if (typeof frame === 'string' || fault !== null) {
        this.#fault = `byte ${this.#position + start}: entry ${this.#at.index + 1} is damaged (${fault})`
        return frames
      }
      frames.push(frame)
      this.#at = positionAfter(frame)
      start += frame.bytes.length
    }
    this.#carried = bytes.subarray(start)
    this.#position += start
    return frames
  }

  /** Detects a truncated final frame. Must be called after the last chunk. */
  end(): void {
    if (this.#fault !== undefined || this.#carried.length === 0) return
    this.#fault = `byte ${this.#position}: entry ${this.#at.index + 1} is truncated`
  }
}

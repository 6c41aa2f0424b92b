/**
 * Walks along the frames of a segment and verifies each frame and each round record against the one before. A walk can
 * pause between two reads and continue where it stopped, as long as its segment exists.
 */
import {
  chainOf,
  decodeFrame,
  decodeFrameHeader,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  type Frame,
  frameBytes,
} from '@millrace/record'
import { LogError } from '../contract/log-error.ts'
import type { DiskFile } from '../disk/disk.ts'
import { FileWindow, type ReadAhead } from '../disk/file-window.ts'
import { alignToSector } from '../files/format.ts'
import { decodeRoundRecord, ROUND_RECORD_BYTES } from '../files/round-record.ts'
import { isRecordOf } from '../files/segment-header.ts'
import type { Segment } from './segment.ts'
import type { IndexEntry } from './segment-index.ts'

/**
 * Visits a frame that ends at file position `end`, and decides whether to continue, stop after it, or stop before it.
 */
export type Visit = (frame: Frame, end: number) => 'continue' | 'stop' | 'stopBefore'

/**
 * Where to start reading a segment: the file position of a frame or of its round record, and the chain value before
 * that frame.
 */
export type WalkStart = Pick<IndexEntry, 'index' | 'position' | 'chainBefore'>

export class SegmentWalk {
  /** Number of frames that were verified. */
  verified = 0
  readonly segment: Segment
  readonly #chunkBytes: number
  readonly #readAhead: ReadAhead
  #window: FileWindow | null = null
  #position: number
  #nextIndex: number
  #chain: number

  /** @param chunkBytes size of each file read */
  constructor(segment: Segment, entry: WalkStart | undefined, chunkBytes: number, readAhead: ReadAhead) {
    this.segment = segment
    this.#chunkBytes = chunkBytes
    this.#readAhead = readAhead
    this.#position = entry?.position ?? segment.header.length
    this.#nextIndex = entry?.index ?? segment.header.base.index + 1
    this.#chain = entry?.chainBefore ?? segment.header.base.chain
  }

  /** Raft index of the next frame that this segment cursor reads. */
  get nextIndex(): number {
    return this.#nextIndex
  }

  /** Memory held by this cursor's read buffers. */
  get heldBytes(): number {
    return this.#window?.heldBytes ?? 0
  }

  /** Calls `visit` for each frame up to `last`. @throws LogError `DAMAGED` at the first frame that is not valid */
  async run(file: DiskFile, last: number, visit: Visit): Promise<void> {
    const { end } = this.segment
    const window = this.#window ?? new FileWindow(file, this.#chunkBytes, end, this.#readAhead)
    this.#window = window
    window.reopen(file, end)
    while (this.#nextIndex <= last) {
      const frame = this.#take(window)
      if (typeof frame === 'number') {
        const there = await window.load(this.#position, frame)
        if (there.length < frame) throw this.#damaged('short')
        continue
      }
      this.verified++
      const frameEnd = this.#position + frame.bytes.length
      const decision = visit(frame, frameEnd)
      if (decision === 'stopBefore') return
      this.#nextIndex++
      this.#chain = frame.header.chain
      this.#position = frameEnd
      if (decision === 'stop') return
    }
  }

  /**
   * The verified frame at the current position. If more of the file must be in memory first, returns the number of
   * bytes.
   */
  #take(window: FileWindow): Frame | number {
    let at = window.offsetOf(this.#position, FRAME_HEADER_BYTES)
    if (at < 0) return FRAME_HEADER_BYTES
    if (!startsFrame(window.bytes, at)) {
      const needed = this.#skipRecord(window)
      if (needed > 0) return needed
      at = window.offsetOf(this.#position, FRAME_HEADER_BYTES)
      if (at < 0) return FRAME_HEADER_BYTES
    }
    const frame = decodeFrame(window.bytes, at)
    if (frame === 'short') return this.#bytesOfFrame(window, at)
    if (typeof frame === 'string') throw this.#damaged(frame)
    const { header } = frame
    if (header.group !== this.segment.header.group) throw this.#damaged(`frame of group ${header.group}`)
    if (header.index !== this.#nextIndex) throw this.#damaged(`frame ${header.index}, expected ${this.#nextIndex}`)
    if (chainOf(frame.bytes, this.#chain) !== header.chain) throw this.#damaged('frame of another chain')
    return frame
  }

  #bytesOfFrame(window: FileWindow, at: number): number {
    const header = decodeFrameHeader(window.bytes, at)
    if (typeof header === 'string') throw this.#damaged(header)
    return frameBytes(header.payloadLength)
  }

  /**
   * Reads the next round record, which must start at the next sector and continue the chain.
   *
   * @returns 0, or the number of bytes that must be buffered first
   */
  #skipRecord(window: FileWindow): number {
    const start = alignToSector(this.#position)
    const at = window.offsetOf(start, ROUND_RECORD_BYTES)
    if (at < 0) return start + ROUND_RECORD_BYTES - this.#position
    const record = decodeRoundRecord(window.bytes.subarray(at, at + ROUND_RECORD_BYTES))
    this.#position = start
    if (typeof record === 'string') throw this.#damaged(`round record: ${record}`)
    if (!isRecordOf(this.segment.header, record, start) || record.firstIndex !== this.#nextIndex) {
      throw this.#damaged('round record of another position')
    }
    if (record.chainBefore !== this.#chain) throw this.#damaged('round of another chain')
    this.#position += ROUND_RECORD_BYTES
    return 0
  }

  #damaged(detail: string): LogError {
    return new LogError(
      'DAMAGED',
      `${this.segment.path} is damaged at byte ${this.#position}, entry ${this.#nextIndex} (${detail})`,
    )
  }
}

function startsFrame(bytes: Uint8Array, at: number): boolean {
  const magic = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
  return magic === FRAME_MAGIC
}

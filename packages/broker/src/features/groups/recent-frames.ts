/**
 * Process-wide cache of frames recently read for consumer groups. Members each get a few records of the same frame,
 * which would otherwise be read and decoded once per member.
 */
import { type Frame, FrameCodec, FrameRecords, nextOffsetAfter } from '@millrace/record'
import type { Partition } from '@millrace/topics'

/** Separate cache limit for decompressed data, since a few kilobytes may expand to megabytes. */
const UNPACKED_BYTES_MAX = 32 * 1_048_576

export class OpenedFrame {
  /** Compressed frames whose decompressed records are cached, oldest first. */
  static readonly #unpacked = new Set<OpenedFrame>()
  static #unpackedBytes = 0
  readonly frame: Frame
  /** The offset after the frame's last record. */
  readonly end: number
  #records: FrameRecords | undefined

  constructor(frame: Frame) {
    this.frame = frame
    this.end = nextOffsetAfter(frame.header)
  }

  get records(): FrameRecords {
    if (this.#records !== undefined) return this.#records
    const records = new FrameRecords(this.frame)
    this.#records = records
    if (this.unpackedBytes > 0) OpenedFrame.#keep(this)
    return records
  }

  /** Memory of the decompressed records, in addition to the frame itself. */
  get unpackedBytes(): number {
    return this.frame.header.codec === FrameCodec.none ? 0 : (this.#records?.set.index.blockLength ?? 0)
  }

  static #keep(opened: OpenedFrame): void {
    OpenedFrame.#unpacked.add(opened)
    OpenedFrame.#unpackedBytes += opened.unpackedBytes + opened.frame.bytes.length
    for (const oldest of OpenedFrame.#unpacked) {
      if (OpenedFrame.#unpackedBytes <= UNPACKED_BYTES_MAX) return
      OpenedFrame.#unpacked.delete(oldest)
      OpenedFrame.#unpackedBytes -= oldest.unpackedBytes + oldest.frame.bytes.length
      oldest.#records = undefined
    }
  }
}

/** Contiguous frames from one read. */
interface Run {
  readonly partition: Partition
  /** The partition's compaction boundary when the frames were read. A later fold invalidates them. */
  readonly compactedBelow: number
  readonly frames: readonly Frame[]
  /** The lazily created record decoder of each cached frame. */
  readonly opened: (OpenedFrame | undefined)[]
  readonly start: number
  readonly end: number
  readonly bytes: number
}

const BYTES_MAX = 16 * 1_048_576
const RUNS_MAX = 64

export class RecentFrames {
  /** Cached sequences of contiguous frames, least recently used first. */
  readonly #runs: Run[] = []
  #bytes = 0

  /** The cached frame that contains `offset`, if any. */
  find(partition: Partition, offset: number): OpenedFrame | undefined {
    const at = this.#runs.findLastIndex(
      run =>
        run.partition === partition &&
        offset >= run.start &&
        offset < run.end &&
        run.compactedBelow === partition.compactedBelow,
    )
    const run = this.#runs[at]
    if (run === undefined) return undefined
    if (at < this.#runs.length - 1) this.#runs.push(...this.#runs.splice(at, 1))
    const { frames, opened } = run
    const i = lastUpTo(frames, offset)
    opened[i] ??= new OpenedFrame(frames[i]!)
    return opened[i]
  }

  /** @param frames the contiguous result of one partition read */
  add(partition: Partition, frames: readonly Frame[]): void {
    const [first] = frames
    if (first === undefined) return
    const bytes = frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    const end = nextOffsetAfter(frames.at(-1)!.header)
    this.#runs.push({
      partition,
      compactedBelow: partition.compactedBelow,
      frames,
      opened: [],
      start: first.header.baseOffset,
      end,
      bytes,
    })
    this.#bytes += bytes
    while (this.#runs.length > RUNS_MAX || (this.#bytes > BYTES_MAX && this.#runs.length > 1))
      this.#bytes -= this.#runs.shift()!.bytes
  }
}

/** Binary search for the index of the frame that contains `offset`. */
function lastUpTo(frames: readonly Frame[], offset: number): number {
  let low = 0
  let high = frames.length - 1
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    if (frames[middle]!.header.baseOffset <= offset) low = middle
    else high = middle - 1
  }
  return low
}

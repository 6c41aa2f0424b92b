/**
 * The frames that were read last for consumer groups. Members get a few records of the same frame each, so without it every
 * frame is looked up, read and opened once per member. One for the whole process.
 */
import { type Frame, FrameCodec, FrameRecords, nextOffsetAfter } from '@millrace/record'
import type { Partition } from '@millrace/topics'

/** A few kilobytes may unpack to megabytes, so what is unpacked has a limit of its own. */
const UNPACKED_BYTES_MAX = 32 * 1_048_576

export class OpenedFrame {
  /** Compressed frames that keep their records, the oldest first. */
  static readonly #unpacked = new Set<OpenedFrame>()
  static #unpackedBytes = 0
  readonly frame: Frame
  /** The first offset after it. */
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

  /** What its records take in addition to the frame, once they are opened. */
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

/** Frames that were read together, which follow each other without a gap. */
interface Run {
  readonly partition: Partition
  /** A later fold may have removed records of the run. */
  readonly compactedBelow: number
  readonly frames: readonly Frame[]
  /** Those of them that were needed. */
  readonly opened: (OpenedFrame | undefined)[]
  readonly start: number
  readonly end: number
  readonly bytes: number
}

const BYTES_MAX = 16 * 1_048_576
const RUNS_MAX = 64

export class RecentFrames {
  /** Those that were used last come last. */
  readonly #runs: Run[] = []
  #bytes = 0

  /** The frame with the record at `offset`, if it is here. */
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

  /** @param frames as a read of the partition has returned them */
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

/** Which frame has the record at `offset`. */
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

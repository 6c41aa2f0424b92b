/**
 * Process-wide cache of frames recently read for consumer groups. Members each get a few records of the same frame,
 * which would otherwise be read and decoded once per member.
 */
import { type Frame, FrameCodec, FrameRecords, nextOffsetAfter } from '@millrace/record'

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

/** The partition that frames were read from. The cache compares it by identity. */
export interface FrameSource {
  readonly compactedBelow: number
}

/** Contiguous frames from one read. */
interface CachedRead {
  readonly source: symbol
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
const READS_MAX = 64
/** Frames that end more than this many records before a hand-out probably serve another consumer group. */
const PASSED_RECORDS_MAX = 16_384

export class RecentFrames {
  /** Cached sequences of contiguous frames, least recently used first. */
  readonly #reads: CachedRead[] = []
  /** Stand-ins for the partitions. A reference to one would keep its whole node in memory after the node has stopped. */
  readonly #sources = new WeakMap<FrameSource, symbol>()
  #bytes = 0

  /** The cached frame that contains `offset`, if any. */
  find(partition: FrameSource, offset: number): OpenedFrame | undefined {
    const source = this.#sources.get(partition)
    const at = this.#reads.findLastIndex(
      read =>
        read.source === source &&
        offset >= read.start &&
        offset < read.end &&
        read.compactedBelow === partition.compactedBelow,
    )
    const read = this.#reads[at]
    if (read === undefined) return undefined
    if (at < this.#reads.length - 1) this.#reads.push(...this.#reads.splice(at, 1))
    const { frames, opened } = read
    const i = lastUpTo(frames, offset)
    opened[i] ??= new OpenedFrame(frames[i]!)
    return opened[i]
  }

  /**
   * Drops one cached read that a fast member has just passed. Frames that stay until they are the oldest reach V8's old
   * generation, and then keep their buffers until a full collection.
   */
  dropBefore(partition: FrameSource, offset: number): void {
    const source = this.#sources.get(partition)
    const at = this.#reads.findIndex(
      read => read.source === source && read.end <= offset && read.end > offset - PASSED_RECORDS_MAX,
    )
    if (at >= 0) this.#bytes -= this.#reads.splice(at, 1)[0]!.bytes
  }

  /** @param frames the contiguous result of one partition read */
  add(partition: FrameSource, frames: readonly Frame[]): void {
    const [first] = frames
    if (first === undefined) return
    const bytes = frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    const end = nextOffsetAfter(frames.at(-1)!.header)
    const source = this.#sources.get(partition) ?? Symbol()
    this.#sources.set(partition, source)
    this.#reads.push({
      source,
      compactedBelow: partition.compactedBelow,
      frames,
      opened: [],
      start: first.header.baseOffset,
      end,
      bytes,
    })
    this.#bytes += bytes
    while (this.#reads.length > READS_MAX || (this.#bytes > BYTES_MAX && this.#reads.length > 1))
      this.#bytes -= this.#reads.shift()!.bytes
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

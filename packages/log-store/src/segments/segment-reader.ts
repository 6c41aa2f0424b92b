/**
 * Reads frames from disk that are no longer in memory. It starts where the sparse index points and verifies every frame
 * and round record on the way. So a wrong index makes a read slower, but never wrong.
 */
import type { Frame } from '@millrace/record'
import { LogError } from '../contract/log-error.ts'
import type { Disk } from '../disk/disk.ts'
import type { ReadFiles } from '../resources/read-files.ts'
import { folderOf, ownerOf, type Segment } from './segment.ts'
import { type IndexEntry, SegmentIndex } from './segment-index.ts'
import { type ScanOptions, type SegmentScan, scanSegment } from './segment-scanner.ts'
import { SegmentWalk, type Visit, type WalkStart } from './segment-walk.ts'

const INDEXES_MAX = 64
/**
 * A segment's index file is incomplete if its last entry is more than this far from the segment's end, since no frame
 * is that long.
 */
const INDEX_GAP_BYTES_MAX = 4 * 1_048_576

/** Memory limit for idle segment cursors that a sequential read may resume. Each holds about 1 MiB. */
const IDLE_WALK_BYTES_MAX = 16 * 1_048_576

/**
 * Sizes of file reads. Searches use small ones: a search ends by the next entry of the sparse index, and a read by key
 * runs one search per record.
 */
const CHUNK_BYTES = { range: 262_144, search: 32_768 } as const

export interface FrameSearch {
  readonly reached: (frame: Frame) => boolean
  /** Whether an index entry precedes the frame being searched for. */
  readonly entryIsBefore: (entry: IndexEntry) => boolean
  /** Whether the frame search's predicate is monotonic: once true for a frame, it is true for all later ones. */
  readonly rises: boolean
}

export class SegmentReader {
  readonly #disk: Disk
  readonly #files: ReadFiles
  readonly #onProblem: (error: Error) => void
  /** Indexes of sealed segments, least recently used first. */
  readonly #indexes = new Map<string, Promise<LoadedIndex>>()
  /** Idle segment cursors, least recently used first. */
  #idleWalks: SegmentWalk[] = []

  /**
   * @param onProblem called if a segment's index file cannot be saved; the segment is then rescanned on its next use
   */
  constructor(disk: Disk, files: ReadFiles, onProblem: (error: Error) => void) {
    this.#disk = disk
    this.#files = files
    this.#onProblem = onProblem
  }

  /**
   * Reads frames [from, to) of a segment: at least one, and at most about `bytesMax` bytes. A read that starts where
   * another ended resumes its cursor and reads ahead.
   */
  async frames(segment: Segment, from: number, to: number, bytesMax: number): Promise<readonly Frame[]> {
    const found: Frame[] = []
    let bytes = 0
    const visit: Visit = frame => {
      if (frame.header.index < from) return 'continue'
      bytes += frame.bytes.length
      if (found.length > 0 && bytes > bytesMax) return 'stopBefore'
      found.push(frame)
      return bytes < bytesMax ? 'continue' : 'stop'
    }
    // A cursor that waits in front of a damaged round record cannot get past it.
    const followsGap = segment.gaps.some(gap => gap.last.index === from - 1)
    const idleAt = followsGap
      ? -1
      : this.#idleWalks.findIndex(walk => walk.segment === segment && walk.nextIndex === from)
    const [idle] = idleAt < 0 ? [] : this.#idleWalks.splice(idleAt, 1)
    const last = Math.min(to - 1, segment.limit)
    if (idle !== undefined) await this.#files.read(segment.path, file => idle.run(file, last, visit))
    this.#keepIdle(
      idle ?? (await this.#walk(segment, from, entry => entry.index <= from, last, visit, CHUNK_BYTES.range)),
    )
    return found
  }

  /** The frame at `index` and the file position just after it. */
  async locate(segment: Segment, index: number): Promise<{ readonly frame: Frame; readonly end: number }> {
    let found: { frame: Frame; end: number } | undefined
    await this.#walk(
      segment,
      index,
      entry => entry.index <= index,
      index,
      (frame, end) => {
        if (frame.header.index === index) found = { frame, end }
        return found === undefined ? 'continue' : 'stop'
      },
    )
    if (found === undefined) throw new LogError('DAMAGED', `${segment.path}: entry ${index} is not where it should be`)
    return found
  }

  /**
   * Finds the frame in [from, limit] that follows the last one before the target offset or time. Undefined if the
   * range's last frame is still before the target.
   */
  async find(segment: Segment, from: number, limit: number, search: FrameSearch): Promise<Frame | undefined> {
    const { entries } = (await this.#indexOf(segment)).index
    const at = entries.findLastIndex(search.entryIsBefore)
    const last = entries[at]?.index ?? 0
    const next = entries[at + 1]?.index ?? limit
    let found: Frame | undefined
    const isAtEntry = (entry: IndexEntry): boolean => entry.index <= last
    await this.#walk(segment, from, isAtEntry, limit, frame => {
      const { index } = frame.header
      if (index < from) return 'continue'
      if (!search.reached(frame)) found = undefined
      else found ??= frame
      return found !== undefined && (search.rises || index >= next) ? 'stop' : 'continue'
    })
    return found
  }

  /** Evicts the cached index, cursors and descriptor of a segment that was removed or truncated. */
  async forget(segment: Segment): Promise<void> {
    this.#indexes.delete(segment.path)
    this.#idleWalks = this.#idleWalks.filter(walk => walk.segment !== segment)
    await this.#files.forget(segment.path)
  }

  scan(segment: Segment, options: ScanOptions): Promise<SegmentScan> {
    return this.#files.read(segment.path, file => scanSegment(file, segment.header, options))
  }

  /** Closes a cached file, because its path now refers to another file. */
  forgetFile(path: string): Promise<void> {
    return this.#files.forget(path)
  }

  /**
   * Visits a segment's frames, starting where its sparse index points or after the last unreadable range below entry
   * `from`, whichever is later.
   */
  async #walk(
    segment: Segment,
    from: number,
    before: (entry: IndexEntry) => boolean,
    last: number,
    visit: Visit,
    chunkBytes: number = CHUNK_BYTES.search,
  ): Promise<SegmentWalk> {
    const stop = Math.min(last, segment.limit)
    const { index, fromFile } = await this.#indexOf(segment)
    const walk = this.#newWalk(segment, startOf(segment, from, index, before), chunkBytes)
    try {
      await this.#files.read(segment.path, file => walk.run(file, stop, visit))
      return walk
    } catch (error) {
      // No frame was valid where the index file pointed, so the index may be wrong, not the segment.
      if (!fromFile || walk.verified > 0 || !(error instanceof LogError)) throw error
      const scanned = this.#keep(segment, this.#scan(segment))
      const again = this.#newWalk(segment, startOf(segment, from, (await scanned).index, before), chunkBytes)
      await this.#files.read(segment.path, file => again.run(file, stop, visit))
      return again
    }
  }

  #newWalk(segment: Segment, entry: WalkStart | undefined, chunkBytes: number): SegmentWalk {
    return new SegmentWalk(segment, entry, chunkBytes, (into, position) =>
      this.#files.readIfFree(segment.path, file => file.read(into, position)),
    )
  }

  /** Caches a cursor for the next sequential read, unless it has reached the end of its segment. */
  #keepIdle(walk: SegmentWalk): void {
    if (walk.nextIndex > walk.segment.limit) return
    this.#idleWalks.push(walk)
    let bytes = this.#idleWalks.reduce((sum, { heldBytes }) => sum + heldBytes, 0)
    while (bytes > IDLE_WALK_BYTES_MAX) bytes -= this.#idleWalks.shift()!.heldBytes
  }

  async #indexOf(segment: Segment): Promise<LoadedIndex> {
    if (segment.index !== null) return { index: segment.index, fromFile: false }
    return this.#keep(segment, this.#indexes.get(segment.path) ?? this.#loadIndex(segment))
  }

  /** Puts a segment's sparse index into the LRU cache, evicting the oldest beyond the limit. */
  #keep(segment: Segment, index: Promise<LoadedIndex>): Promise<LoadedIndex> {
    const { path } = segment
    this.#indexes.delete(path)
    this.#indexes.set(path, index)
    for (const oldest of this.#indexes.keys()) {
      if (this.#indexes.size <= INDEXES_MAX) break
      this.#indexes.delete(oldest)
    }
    index.catch(() => this.#indexes.delete(path))
    return index
  }

  async #loadIndex(segment: Segment): Promise<LoadedIndex> {
    const index = await SegmentIndex.load(this.#disk, folderOf(segment), ownerOf(segment), segment.limit)
    const reach = index?.entries.at(-1)?.position
    if (index === null || reach === undefined || segment.end - reach > INDEX_GAP_BYTES_MAX) return this.#scan(segment)
    return { index, fromFile: true }
  }

  async #scan(segment: Segment): Promise<LoadedIndex> {
    const { index, gaps } = await this.#files.read(segment.path, file => scanSegment(file, segment.header))
    index.cutAbove(segment.limit)
    // The index of a damaged segment is incomplete. If it were saved, entries would stay missing after the segment is
    // restored.
    if (gaps.length > 0) return { index, fromFile: false }
    // Only report a failure to save the index file: a full disk must not fail a read.
    await index.save(this.#disk, folderOf(segment), ownerOf(segment)).catch(this.#onProblem)
    return { index, fromFile: false }
  }
}

/**
 * Chooses where to start reading towards entry `from`, or towards the last index entry that satisfies `before`, without
 * crossing a damaged range. Undefined means the segment's first round.
 */
function startOf(
  segment: Segment,
  from: number,
  index: SegmentIndex,
  before: (entry: IndexEntry) => boolean,
): WalkStart | undefined {
  const entry = index.lastWhere(before)
  // If the first frames of a segment are missing, its sparse index begins later.
  const leadsPast = entry !== undefined && entry.index > from && !before(entry)
  const gap = segment.gaps.findLast(({ last, resumeAt }) => resumeAt !== null && last.index < from)
  if (gap === undefined || (entry !== undefined && entry.index > gap.last.index)) return leadsPast ? undefined : entry
  return { index: gap.last.index + 1, position: gap.resumeAt!, chainBefore: gap.last.chain }
}

interface LoadedIndex {
  readonly index: SegmentIndex
  readonly fromFile: boolean
}

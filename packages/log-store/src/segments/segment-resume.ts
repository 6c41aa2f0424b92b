/**
 * Scans only the end of a segment. The scan starts at a round that the index file points to, if that round is intact
 * and follows the one before it. A valid record proves that everything before it was durable, so only later bytes can
 * have been torn by a crash. Earlier frames are verified whenever they are read.
 *
 * The index file is not trusted: wherever the term changes or a configuration is stored, the frames themselves are
 * read. If anything is inconsistent, the caller scans the whole segment instead.
 */
import { chainOf, decodeFrame, decodeFrameHeader, FRAME_HEADER_BYTES, FrameKind, frameBytes } from '@millrace/record'
import type { Disk, DiskFile } from '../disk/disk.ts'
import { FileWindow } from '../disk/file-window.ts'
import {
  decodeRoundRecord,
  lastIndexOf,
  ROUND_RECORD_BYTES,
  type RoundRecord,
  roundEnd,
} from '../files/round-record.ts'
import { isRecordOf } from '../files/segment-header.ts'
import { folderOf, ownerOf, type Segment } from './segment.ts'
import { type IndexEntry, SegmentIndex } from './segment-index.ts'
import { copyOf, type ScanOptions, type ScanStart, type SegmentScan, scanSegment } from './segment-scanner.ts'

const CHUNK_BYTES = 4_096

/**
 * Scans a segment from the last round in its sparse index that starts before file position `position`.
 *
 * @returns null if the index file leads to no such round, if the scan finds no complete one, or if it could miss
 * the Raft configuration in force
 */
export async function resumeScan(
  disk: Disk,
  file: DiskFile,
  segment: Segment,
  position: number,
  options: Pick<ScanOptions, 'limit' | 'sealedBy' | 'lookAhead'>,
): Promise<SegmentScan | null> {
  const { header, limit } = segment
  const index = await SegmentIndex.load(disk, folderOf(segment), ownerOf(segment), limit)
  const anchor = index?.entries.findLast(entry => entry.roundPosition < position)?.roundPosition
  if (index === null || anchor === undefined || anchor <= header.length) return null
  index.cutFrom(anchor)
  const start = await new ResumePoint(file, segment).verify(anchor, index)
  if (start === null) return null
  const scan = await scanSegment(file, header, { ...options, start })
  if (scan.lastRound === null) return null
  // The index file omits damaged configuration entries. Round records reveal such an omission only for the newest
  // configuration, so while that is uncommitted, the one in force could be missed.
  const { commit, configurationIndex } = scan.lastRound.record
  const mayMissConfiguration =
    options.sealedBy === undefined && header.base.index < commit && commit < configurationIndex
  return mayMissConfiguration ? null : scan
}

class ResumePoint {
  readonly #window: FileWindow
  readonly #segment: Segment

  constructor(file: DiskFile, segment: Segment) {
    this.#window = new FileWindow(file, CHUNK_BYTES, segment.end)
    this.#segment = segment
  }

  /**
   * Verifies that a scan can start at the round at file position `anchor`, given the sparse index of the frames before
   * it. Returns null if anything is inconsistent.
   */
  async verify(anchor: number, index: SegmentIndex): Promise<ScanStart | null> {
    const record = await this.#recordAt(anchor)
    const previous = record === null ? null : await this.#recordAt(record.previousPosition)
    if (record === null || previous === null || !follows(record, previous)) return null
    const configurations = []
    let term = this.#segment.header.base.term
    for (const entry of index.entries) {
      const isConfiguration = entry.kind === FrameKind.configuration
      if (entry.term === term && !isConfiguration) continue
      const bytes = await this.#frameAt(entry, isConfiguration)
      if (bytes === null || (entry.term !== term && (await this.#termBefore(entry)) !== term)) return null
      const frame = isConfiguration ? decodeFrame(bytes) : null
      if (typeof frame === 'string') return null
      if (frame !== null) configurations.push(copyOf(frame))
      term = entry.term
    }
    if (term !== record.previousTerm) return null
    const framesEnd = previous.position + ROUND_RECORD_BYTES + previous.framesLength
    return { record, framesEnd, index, configurations }
  }

  /**
   * Finds the term of the frame that precedes a sparse index entry, from the round record or the round's earlier
   * frames.
   */
  async #termBefore(entry: IndexEntry): Promise<number | null> {
    const record = await this.#recordAt(entry.roundPosition)
    if (record === null) return null
    let term = record.previousTerm
    let position = record.position + ROUND_RECORD_BYTES
    while (position < entry.position) {
      const header = decodeFrameHeader(await this.#window.load(position, FRAME_HEADER_BYTES))
      if (typeof header === 'string') return null
      term = header.term
      position += frameBytes(header.payloadLength)
    }
    return position === entry.position ? term : null
  }

  async #recordAt(position: number): Promise<RoundRecord | null> {
    const record = decodeRoundRecord(await this.#window.load(position, ROUND_RECORD_BYTES))
    return typeof record !== 'string' && isRecordOf(this.#segment.header, record, position) ? record : null
  }

  /** The header of the frame that an index entry describes, or the whole frame. Null if another frame is there. */
  async #frameAt(entry: IndexEntry, isWhole: boolean): Promise<Uint8Array | null> {
    const head = await this.#window.load(entry.position, FRAME_HEADER_BYTES)
    const header = decodeFrameHeader(head)
    if (typeof header === 'string' || chainOf(head, entry.chainBefore) !== header.chain) return null
    const { group } = this.#segment.header
    const isIt =
      header.group === group &&
      header.index === entry.index &&
      header.term === entry.term &&
      header.kind === entry.kind &&
      header.baseOffset === entry.offset
    if (!isIt) return null
    return isWhole ? this.#window.load(entry.position, frameBytes(header.payloadLength)) : head
  }
}

function follows(record: RoundRecord, previous: RoundRecord): boolean {
  return (
    record.number === previous.number + 1 &&
    record.position === roundEnd(previous) &&
    record.firstIndex === lastIndexOf(previous) + 1 &&
    record.chainBefore === previous.chainAfter
  )
}

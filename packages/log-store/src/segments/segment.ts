/** The in-memory state of a live segment: its header, its limits and its sparse index. */
import type { LogPosition } from '../contract/log-position.ts'
import type { SegmentHeader, SegmentName } from '../files/segment-header.ts'
import { segmentFileName } from '../files/segment-header.ts'
import type { IndexOwner, SegmentIndex } from './segment-index.ts'

/**
 * Entries that a segment has lost: those after `before`, up to and including `last`. There are none if only a round
 * record or padding is damaged.
 */
export interface SegmentGap {
  readonly before: LogPosition
  readonly last: LogPosition
  /** File position of the first frame or round after the damage; null if there is none in this segment. */
  readonly resumeAt: number | null
  /** Where the damage starts, and what is wrong there. */
  readonly position: number
  readonly detail: string
}

export const NO_GAPS: readonly SegmentGap[] = []

export interface Segment {
  readonly header: SegmentHeader
  readonly path: string
  /** Index of the segment's last live entry. In the active segment, the newest durable entry. */
  limit: number
  /** File position of the next round. For a sealed segment after a restart, the file size. */
  end: number
  /** File position of the segment's newest round, or 0. Known only for the last segment. */
  lastRound: number
  /** File position after the segment's last live frame. Known only for the active segment. */
  framesEnd: number
  /** The sparse index: always in memory for the active segment, and loaded on demand for the others. */
  index: SegmentIndex | null
  /** Known unreadable ranges, in order. In a segment that was not scanned, reads discover them. */
  gaps: readonly SegmentGap[]
  /** Whether the segment file disappeared while the log was open. If so, nothing may be written to it. */
  isGone?: boolean
  /**
   * Set on a placeholder for segment files that are missing or have unreadable headers: their names, in order. Its
   * synthetic header gives the log position before them, and all its entries form one gap.
   */
  readonly lost?: readonly SegmentName[]
}

export function segmentPath(folder: string, base: number, generation: number): string {
  return `${folder}/${segmentFileName({ base, generation })}`
}

export function folderOf(segment: Segment): string {
  return segment.path.slice(0, segment.path.lastIndexOf('/'))
}

/** The name of the file that contains entry `index` of a segment, or contained it. */
export function nameOf({ header, lost = [] }: Segment, index: number): SegmentName {
  return lost.findLast(name => name.base < index) ?? { base: header.base.index, generation: header.generation }
}

/** The identity that the header of a segment's index file must contain. */
export function ownerOf(segment: Segment): IndexOwner {
  const { generation, salt, group, base } = segment.header
  return { generation, salt, group, base: base.index }
}

/** The segment that holds entry `index`. */
export function segmentOf(segments: readonly Segment[], index: number): Segment | undefined {
  return segments.findLast(segment => segment.header.base.index < index && index <= segment.limit)
}

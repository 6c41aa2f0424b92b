/** Verifies that intact files fit together: each segment with the one before, and the base record with the log. */
import { isDeepStrictEqual } from 'node:util'
import { positionAfter } from '../contract/frame-sequence.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { BaseRecord } from '../contract/log-store.ts'
import { ReadFiles } from '../resources/read-files.ts'
import { SegmentReader } from '../segments/segment-reader.ts'
import type { VerifyContext } from './verify-context.ts'
import type { CheckedSegment } from './verify-segment.ts'

/** Positions of fields in a segment header and in a base record (docs/internals/log-format.md). */
const BASE_OF_SEGMENT_AT = 32
const PREDECESSOR_AT = 72
const INDEX_OF_BASE_AT = 32

interface Entry {
  readonly position: LogPosition
  /** The file position after the entry's frame. */
  readonly end: number
}

/**
 * Verifies that a segment continues its predecessor or the log's base.
 * @param before the previous segment; null if none could be read
 */
export async function verifyJoint(
  context: VerifyContext,
  before: CheckedSegment | null,
  segment: CheckedSegment,
  base: BaseRecord | null,
): Promise<void> {
  const { findings } = context
  const { header, path } = segment
  const { predecessor } = header
  // Skip the check if the log's base is unknown, or if the segment starts below it, so that its predecessor was
  // trimmed.
  if (base === null || header.base.index < base.index) return
  if (header.base.index === base.index) {
    if (!isDeepStrictEqual(header.base, positionOf(base)))
      findings.damaged(path, BASE_OF_SEGMENT_AT, `it does not continue the base record at ${base.index}`)
    return
  }
  const isNamed = predecessor?.base === before?.base && predecessor?.generation === before?.generation
  if (predecessor === null || before === null || !isNamed || before.limit !== header.base.index) {
    findings.damaged(path, PREDECESSOR_AT, `the segment before it, with entry ${header.base.index}, is missing`)
    return
  }
  const entry = await entryAt(context, before, before.limit)
  if (entry === null) return
  if (!isDeepStrictEqual(entry.position, header.base))
    findings.damaged(path, BASE_OF_SEGMENT_AT, `it does not continue entry ${before.limit} of the segment before it`)
  else if (entry.end !== predecessor.end)
    findings.damaged(path, PREDECESSOR_AT, `it contains a wrong end position of entry ${before.limit}`)
}

/** Compares the base record with the entry at its index, if that is still in a segment. */
export async function verifyBase(
  context: VerifyContext,
  basePath: string,
  base: BaseRecord,
  segments: readonly CheckedSegment[],
): Promise<void> {
  const holder = segments.find(({ header, limit }) => header.base.index < base.index && base.index <= limit)
  if (holder === undefined) return
  const entry = await entryAt(context, holder, base.index)
  if (entry !== null && !isDeepStrictEqual(entry.position, positionOf(base)))
    context.findings.damaged(basePath, INDEX_OF_BASE_AT, `it differs from entry ${base.index} in the log`)
}

/** An entry of a segment; null if it is missing or cannot be read. */
async function entryAt({ disk }: VerifyContext, segment: CheckedSegment, index: number): Promise<Entry | null> {
  const { scan, header, path, size } = segment
  const { last, framesEnd, gaps } = scan
  if (scan.stop.kind === 'damaged' || last.index < index) return null
  if (gaps.some(gap => gap.before.index < index && index <= gap.last.index)) return null
  if (last.index === index && framesEnd > 0 && gaps.at(-1)?.last.index !== index)
    return { position: last, end: framesEnd }
  const files = new ReadFiles(disk, 1, 1)
  try {
    const found = { header, path, limit: last.index, end: size, lastRound: 0, framesEnd: 0, index: scan.index, gaps }
    const reader = new SegmentReader(disk, files, problem => {
      throw problem
    })
    const { frame, end: frameEnd } = await reader.locate(found, index)
    return { position: positionAfter(frame), end: frameEnd }
  } finally {
    await files.close()
  }
}

function positionOf({ index, term, chain, timestamp, nextOffset }: LogPosition): LogPosition {
  return { index, term, timestamp, nextOffset, chain }
}

/**
 * Verifies one segment: its header, every round and every frame, with the scanner that recovery uses. Missing entries
 * are damage, unless they were superseded, trimmed or patched.
 */
import type { LogPosition } from '../contract/log-position.ts'
import { openIfExists } from '../disk/disk.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import type { LiveSegmentName } from '../segments/live-segments.ts'
import { isPatched, type Patch } from '../segments/log-ranges.ts'
import { segmentPath } from '../segments/segment.ts'
import { type SegmentScan, scanSegment } from '../segments/segment-scanner.ts'
import { type FileFault, faultOf, readSegmentHeader } from './segment-file.ts'
import type { VerifyContext } from './verify-context.ts'
import { verifyIndex } from './verify-index.ts'

export interface CheckedSegment extends LiveSegmentName {
  readonly path: string
  readonly header: SegmentHeader
  /** Size of the file, bytes. */
  readonly size: number
  readonly scan: SegmentScan
  /** Whether all live entries are intact or patched, up to where the scan stopped. */
  readonly whole: boolean
}

/** The log context against which a segment is verified. */
export interface SegmentTask {
  readonly folder: string
  readonly group: number
  readonly baseIndex: number
  readonly patches: readonly Patch[]
  /** The next live segment. */
  readonly next: LiveSegmentName | undefined
  /** Whether the last process stopped cleanly. */
  readonly cleanStop: boolean
}

/** @returns null if the segment header cannot be read */
export async function verifySegment(
  context: VerifyContext,
  name: LiveSegmentName,
  task: SegmentTask,
): Promise<CheckedSegment | null> {
  const { disk, findings } = context
  const { folder, group } = task
  const path = segmentPath(folder, name.base, name.generation)
  const file = await disk.open(path, 'read')
  try {
    findings.counts.segments++
    const size = await file.size()
    const header = await readSegmentHeader(file, group, name)
    if ('what' in header) {
      reportHeader(context, path, header, name, task)
      return null
    }
    const sealedBy = await baseOfNext(context, task)
    const scan = await scanSegment(file, header, sealedBy === null ? {} : { limit: name.limit, sealedBy })
    findings.counts.bytes += scan.end
    findings.counts.rounds += scan.rounds
    findings.counts.frames += scan.frames
    const whole = reportGaps(context, path, name, scan, task)
    await verifyIndex(context, folder, { ...name, group, salt: header.salt }, scan, task.cleanStop)
    return { ...name, path, header, size, scan, whole }
  } finally {
    await file.close()
  }
}

/** The position of the log at the start of the next segment; null if there is none, or its header cannot be read. */
async function baseOfNext({ disk }: VerifyContext, { folder, group, next }: SegmentTask): Promise<LogPosition | null> {
  if (next === undefined) return null
  const file = await openIfExists(disk, segmentPath(folder, next.base, next.generation), 'read')
  try {
    const header = file === null ? null : await readSegmentHeader(file, group, next)
    return header === null || 'what' in header ? null : header.base
  } finally {
    await file?.close()
  }
}

function reportHeader(
  { findings }: VerifyContext,
  path: string,
  { position, what }: FileFault,
  { base, limit }: LiveSegmentName,
  { baseIndex, patches, next }: SegmentTask,
): void {
  const first = Math.max(base, baseIndex) + 1
  if (next !== undefined && !isPatched(patches, first, limit))
    findings.damaged(path, position, `${what}; entries ${first} to ${limit} are missing`)
  else if (isPatched(patches, first, limit))
    findings.repairedBy(path, position, `${what}; entries ${first} to ${limit} are in patches`)
  else findings.damaged(path, position, `${what}; the end of the log is unknown`)
}

/**
 * Reports a segment's unreadable ranges.
 * @returns true if no live entry is missing
 */
function reportGaps(
  { findings }: VerifyContext,
  path: string,
  { limit }: LiveSegmentName,
  { gaps, stop, last }: SegmentScan,
  { baseIndex, patches }: SegmentTask,
): boolean {
  let whole = true
  for (const gap of gaps) {
    const { position, what } = faultOf({ kind: 'incomplete', position: gap.position, detail: gap.detail })
    const first = Math.max(gap.before.index, baseIndex) + 1
    const until = Math.min(gap.last.index, limit)
    const after = gap.resumeAt === null ? 'nothing valid follows' : `valid data follows at byte ${gap.resumeAt}`
    if (gap.before.index >= limit) {
      findings.note(path, `byte ${position}: ${what}; above entry ${limit}, which a later generation replaced`)
    } else if (gap.last.index <= baseIndex) {
      findings.note(path, `byte ${position}: ${what}; below the log's base ${baseIndex}, nothing of the log is lost`)
    } else if (first > until) {
      findings.note(path, `byte ${position}: ${what}; between two frames, nothing of the log is lost`)
    } else if (isPatched(patches, first, until)) {
      findings.repairedBy(path, position, `${what}; entries ${first} to ${until} are in patches`)
    } else {
      whole = false
      findings.damaged(path, position, `${what}; entries ${first} to ${until} are missing, ${after}`)
    }
  }
  if (stop.kind !== 'damaged') return whole
  const { position, what } = faultOf(stop)
  const later = `a valid round at byte ${stop.nextRecord} does not continue from entry ${last.index}`
  findings.damaged(path, position, `${what}; ${later}`)
  return false
}

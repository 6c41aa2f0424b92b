/** Scans segment files for recovery. */
import type { LogPosition } from '../contract/log-position.ts'
import { type Disk, openIfExists } from '../disk/disk.ts'
import type { StoreContext } from '../log/store-context.ts'
import { damaged } from '../segments/live-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { resumeScan } from '../segments/segment-resume.ts'
import { type LookAhead, type ScanOptions, type SegmentScan, scanSegment } from '../segments/segment-scanner.ts'

/** The result of a scan, and whether it covered the whole segment. */
export type ScannedSegment = SegmentScan & { readonly isWhole: boolean }

/** The facts known about a segment before its scan. */
export interface ScanTask {
  /** The segment is known to be durable up to this file position. */
  readonly durableBefore: number
  /** The segment's last entry, according to the next segment's header. */
  readonly sealedBy?: LogPosition
  readonly lookAhead?: LookAhead
}

/**
 * Scans a segment from slightly before `durableBefore` to its end; small segments are scanned whole.
 *
 * @throws LogError `DAMAGED` if valid parts of the file contradict each other or the next segment
 */
export async function scanFile(
  { disk, limits }: StoreContext,
  segment: Segment,
  { durableBefore, sealedBy, lookAhead }: ScanTask,
): Promise<ScannedSegment> {
  // If the segment was written over an older file, the file size does not show where the segment ends.
  const end = segment.header.recycledBytes > 0 ? Math.min(durableBefore, segment.end) : segment.end
  const from = Math.min(durableBefore, end - limits.recoveryScanBytesMin)
  const sealing = sealedBy === undefined ? {} : { sealedBy }
  const options = { limit: segment.limit, ...sealing, ...(lookAhead === undefined ? {} : { lookAhead }) }
  const resumed =
    from > 0 ? await withFile(disk, segment, file => resumeScan(disk, file, segment, from, options)) : null
  const scan = resumed ?? (await scanWhole(disk, segment, options))
  assertOneHistory(segment, scan, sealedBy)
  return { ...scan, isWhole: resumed === null }
}

export function scanWhole(disk: Disk, segment: Segment, options: ScanOptions): Promise<SegmentScan> {
  return withFile(disk, segment, file => scanSegment(file, segment.header, options))
}

export function assertOneHistory(segment: Segment, { stop, atLimit, last }: SegmentScan, sealedBy?: LogPosition): void {
  if (stop.kind === 'damaged') {
    const later = `a valid round at byte ${stop.nextRecord} does not continue from there`
    throw damaged(
      segment.path,
      `damaged at byte ${stop.position}, after entry ${last.index} (${stop.detail}; ${later})`,
    )
  }
  if (sealedBy !== undefined && atLimit !== null && atLimit.chain !== sealedBy.chain)
    throw damaged(segment.path, `entry ${segment.limit} is not the one that the segment after it continues`)
}

async function withFile<T>(
  disk: Disk,
  { path }: Segment,
  use: (file: NonNullable<Awaited<ReturnType<typeof openIfExists>>>) => Promise<T>,
): Promise<T> {
  const file = await openIfExists(disk, path, 'read')
  if (file === null) throw damaged(path, 'the file is missing')
  try {
    return await use(file)
  } finally {
    await file.close()
  }
}

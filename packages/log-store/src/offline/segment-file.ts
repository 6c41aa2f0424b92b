/** Reads segment files that may be damaged anywhere, and reports the exact position of the damage. */
import type { DiskFile } from '../disk/disk.ts'
import { decodeRoundRecord, positionBefore, ROUND_RECORD_BYTES, type RoundRecord } from '../files/round-record.ts'
import {
  decodeSegmentHeader,
  SEGMENT_HEADER_FIXED_BYTES,
  type SegmentHeader,
  type SegmentName,
  segmentHeaderLength,
} from '../files/segment-header.ts'
import type { ScanStop } from '../segments/segment-scanner.ts'

export interface FileFault {
  readonly position: number
  readonly what: string
}

/**
 * The header of a segment file, or what is wrong with it. `group` and `name` come from the names of folder and file.
 */
export async function readSegmentHeader(
  file: DiskFile,
  group: number,
  name: SegmentName,
): Promise<SegmentHeader | FileFault> {
  const fixed = new Uint8Array(SEGMENT_HEADER_FIXED_BYTES)
  const length = segmentHeaderLength(fixed.subarray(0, await file.read(fixed, 0)))
  if (typeof length === 'string') return { position: 0, what: `segment header: ${length}` }
  const bytes = new Uint8Array(length)
  const header = decodeSegmentHeader(bytes.subarray(0, await file.read(bytes, 0)))
  if (typeof header === 'string') {
    return { position: SEGMENT_HEADER_FIXED_BYTES, what: `configurations of the segment header: ${header}` }
  }
  if (header.group !== group || header.generation !== name.generation || header.base.index !== name.base) {
    const whose = `group ${header.group}, base ${header.base.index}, generation ${header.generation}`
    return { position: 0, what: `the segment header is that of ${whose}` }
  }
  return header
}

/** The round record at `position`, which was found valid before. */
export async function readRecord(file: DiskFile, position: number): Promise<RoundRecord> {
  const bytes = new Uint8Array(ROUND_RECORD_BYTES)
  const record = decodeRoundRecord(bytes.subarray(0, await file.read(bytes, position)))
  if (typeof record === 'string')
    throw new RangeError(`the round record at ${position} is not valid any more: ${record}`)
  return record
}

/** Builds a synthetic segment header, so that a scan can start at the round `record` and trust its log position. */
export function headerFrom(header: SegmentHeader, record: RoundRecord): SegmentHeader {
  return { ...header, length: record.position, base: positionBefore(record) }
}

/**
 * The exact position at which a scan stopped: that of the damaged frame if it is known, otherwise the start of the
 * round.
 */
export function faultOf(stop: ScanStop): FileFault {
  if (stop.kind === 'end') return { position: stop.position, what: 'it ends there' }
  const frame = /^frame at (\d+): (.*)$/s.exec(stop.detail)
  if (frame === null) return { position: stop.position, what: stop.detail }
  return { position: Number(frame[1]), what: `frame: ${frame[2]}` }
}

/**
 * Finds the first record with a producer timestamp at or after a given time. The log indexes only append times, and
 * producers' clocks may run ahead. A short log is therefore scanned from its start. In a long one, samples estimate the
 * producers' lead, and the scan starts that much earlier.
 */
import { FrameRecords, MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { ITEM_COST_BYTES, type WorkMeter } from '../work-meter.ts'

export interface Found {
  readonly offset: number
  readonly timestamp: number
}

type Log = Pick<Partition['core'], 'read' | 'offsetAtTime' | 'logBytes' | 'logStartOffset' | 'highWatermark'>

/** Bytes that a timestamp search reads at a time. */
export const SEARCH_PIECE_BYTES = 1_048_576
/**
 * Maximum bytes that a timestamp search scans. It then returns the record it has reached: an offset that is too early
 * is safer than one too late.
 */
export const SEARCH_BYTES_MAX: number = 64 * 1_048_576
/**
 * A timestamp search always assumes that producers' clocks may be this far ahead, even if no sampled record shows it.
 */
const AHEAD_MS = 60_000
const SAMPLED_MS = 2_048 * AHEAD_MS
const SAMPLE_BYTES = 65_536
const RECORD_COST_BYTES = 8

/**
 * Finds the first record with a producer timestamp at or after `timeMs`.
 * @param shortBytes logs up to this size are scanned from their start
 * @returns offset and timestamp -1 if no record matches
 */
export async function firstSince(log: Log, timeMs: number, shortBytes: number, work: WorkMeter): Promise<Found> {
  const offsetBefore = (leadMs: number): Promise<number> => log.offsetAtTime(Math.max(0, timeMs - leadMs - AHEAD_MS))
  try {
    const isShort = log.logBytes <= shortBytes
    const from = isShort ? log.logStartOffset : await offsetBefore(await sampledLeadMs(log, timeMs, work))
    return await searchFrom(log, from, timeMs, work)
  } catch (error) {
    if (!(error instanceof MillraceError && error.code === 'RANGE_DAMAGED')) throw error
    // The search hit a damaged range. Restart it close to the target time, so that much older damage does not stop a
    // reader from seeking past it.
    return await searchFrom(log, await offsetBefore(0), timeMs, work)
  }
}

async function searchFrom(log: Log, from: number, timeMs: number, work: WorkMeter): Promise<Found> {
  let offset = from
  for (let bytes = 0; offset < log.highWatermark; ) {
    // Retention may have trimmed past the scan position.
    offset = Math.max(offset, log.logStartOffset)
    const { frames, nextOffset } = await log.read(offset, SEARCH_PIECE_BYTES)
    for (const frame of frames) {
      const records = new FrameRecords(frame)
      for (let i = records.indexFrom(offset); i < records.count; i++) {
        const createTime = records.set.createTime(i)
        if (createTime >= timeMs || bytes >= SEARCH_BYTES_MAX)
          return { offset: records.offset(i), timestamp: createTime }
      }
      bytes += frame.bytes.length
      await work.spend(ITEM_COST_BYTES + RECORD_COST_BYTES * records.count)
    }
    offset = nextOffset
  }
  return { offset: -1, timestamp: -1 }
}

/**
 * Estimates how far producers' clocks led the append times, by sampling 1, 2, 4, … minutes before `timeMs`, up to a day
 * and a half.
 */
async function sampledLeadMs(log: Log, timeMs: number, work: WorkMeter): Promise<number> {
  let leadMs = 0
  let sampled = log.highWatermark
  for (let backMs = AHEAD_MS; sampled > log.logStartOffset && backMs <= SAMPLED_MS; backMs *= 2) {
    const offset = Math.min(await log.offsetAtTime(Math.max(0, timeMs - backMs)), log.highWatermark - 1)
    if (offset >= sampled || offset < log.logStartOffset) continue
    sampled = offset
    for (const frame of (await log.read(offset, SAMPLE_BYTES)).frames) {
      const records = new FrameRecords(frame)
      const distanceMs = Math.max(backMs, timeMs - frame.header.timestamp)
      const aheadMs = largestLeadIn(records)
      // A search by time must start early enough to cover producer clocks that ran ahead, so it samples earlier frames
      // for clock skew. A sample counts only if its skew covers half its distance to the target time, and for at most
      // twice that distance, since it says little about older frames.
      if (aheadMs >= distanceMs / 2) leadMs = Math.max(leadMs, Math.min(aheadMs, 2 * distanceMs))
      await work.spend(ITEM_COST_BYTES + RECORD_COST_BYTES * records.count)
    }
  }
  return leadMs
}

function largestLeadIn(records: FrameRecords): number {
  let leadMs = 0
  for (let i = 0; i < records.count; i++) leadMs = Math.max(leadMs, records.set.createTime(i) - records.timestamp(i))
  return leadMs
}

/**
 * Finds the first record whose producer gave it a certain time, or a later one. The log has an index only for the times of its
 * leaders, and producers' clocks may be ahead of those. So a short log is searched from its beginning. In a long one, samples
 * show how far producers were ahead, and the search begins that much earlier.
 */
import { FrameRecords, MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { type Effort, ITEM_COST_BYTES } from '../effort.ts'

export interface Found {
  readonly offset: number
  readonly timestamp: number
}

type Log = Pick<Partition, 'read' | 'offsetAtTime' | 'logBytes' | 'logStartOffset' | 'highWatermark'>

/** What a search holds at a time. */
export const SEARCH_PIECE_BYTES = 1_048_576
/** After so many bytes the record reached counts: rather too early than too late. */
export const SEARCH_BYTES_MAX: number = 64 * 1_048_576
/** A clock may be so far ahead without a sample that shows it. */
const AHEAD_MS = 60_000
const SAMPLED_MS = 2_048 * AHEAD_MS
const SAMPLE_BYTES = 65_536
const RECORD_COST_BYTES = 8

/**
 * @param shortBytes up to this size the log is searched from its beginning
 * @returns −1 where there is none
 */
export async function firstSince(log: Log, timeMs: number, shortBytes: number, effort: Effort): Promise<Found> {
  const offsetBefore = (leadMs: number): Promise<number> => log.offsetAtTime(Math.max(0, timeMs - leadMs - AHEAD_MS))
  try {
    const isShort = log.logBytes <= shortBytes
    const from = isShort ? log.logStartOffset : await offsetBefore(await sampledLeadMs(log, timeMs, effort))
    return await searchFrom(log, from, timeMs, effort)
  } catch (error) {
    if (!(error instanceof MillraceError && error.code === 'RANGE_DAMAGED')) throw error
    // Damage long before the time must not keep a reader from going on behind it.
    return await searchFrom(log, await offsetBefore(0), timeMs, effort)
  }
}

async function searchFrom(log: Log, from: number, timeMs: number, effort: Effort): Promise<Found> {
  let offset = from
  for (let bytes = 0; offset < log.highWatermark; ) {
    // Retention may have passed the search.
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
      await effort.spend(ITEM_COST_BYTES + RECORD_COST_BYTES * records.count)
    }
    offset = nextOffset
  }
  return { offset: -1, timestamp: -1 }
}

/** How far producers were ahead of the log before `timeMs`. Looks 1, 2, 4 … minutes back, for a day and a half. */
async function sampledLeadMs(log: Log, timeMs: number, effort: Effort): Promise<number> {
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
      // A sample speaks only for its neighbourhood: from half its distance to twice its distance.
      if (aheadMs >= distanceMs / 2) leadMs = Math.max(leadMs, Math.min(aheadMs, 2 * distanceMs))
      await effort.spend(ITEM_COST_BYTES + RECORD_COST_BYTES * records.count)
    }
  }
  return leadMs
}

function largestLeadIn(records: FrameRecords): number {
  let leadMs = 0
  for (let i = 0; i < records.count; i++) leadMs = Math.max(leadMs, records.set.createTime(i) - records.timestamp(i))
  return leadMs
}

/**
 * Decides how much of a partition's log may be deleted. Pure.
 *
 * Invariant: a record is deleted only if it is older than `retentionMs`, or if at least `retentionBytes` of applied
 * entries with records remain without it. Only whole segments are deleted, so more than that is kept.
 *
 * Exception: if the log also holds outbox items, all its entries count towards `retentionBytes`. This stricter measure
 * deletes only records that all consumer groups have settled.
 */
import type { SegmentExtent } from '@millrace/log-store'
import type { TopicConfig } from '../base/topic-config.ts'

/**
 * Inputs for size-based retention of a log that also holds records that are appended later or elsewhere: results,
 * records of `appendAll`, or last records of flows.
 */
export interface LogCopies {
  /** Upper bound on the timestamps of the log entries that hold outbox items or last records of flows. */
  readonly untilMs: number
  /** All consumer groups have settled the records below this offset. */
  readonly endedBefore: number
  /**
   * Bytes of scheduled records, which a trim would copy to the end of the log instead of freeing. They do not count
   * towards `retentionBytes`.
   */
  readonly pinnedBytes: number
}

export interface RetainedLog {
  /** The log's segments, oldest first. */
  readonly segments: readonly SegmentExtent[]
  /** Index of the last entry that is applied on this node. */
  readonly applied: number
  readonly logStartOffset: number
  readonly highWatermark: number
  /** An upper bound on the bytes of entries without records from `offset` on. */
  readonly otherBytesFrom: (offset: number) => number
  readonly copies?: LogCopies | undefined
}

/**
 * @param wallMs time of day; undefined when it is not known for certain: then nothing is deleted by age
 * @returns the new log start; undefined when it does not change
 */
export function logStartAfterRetention(
  { segments, applied, logStartOffset, highWatermark, otherBytesFrom, copies }: RetainedLog,
  config: Pick<TopicConfig, 'retentionMs' | 'retentionBytes'>,
  wallMs: number | undefined,
): number | undefined {
  const known = segments.filter(({ firstIndex }) => firstIndex <= applied)
  const bySize = countAboveSize(known, config.retentionBytes, otherBytesFrom)
  const byCopies = copies === undefined ? 0 : countDisplaced(known, config.retentionBytes, copies)
  const byAge = countExpired(known, wallMs === undefined ? 0 : config.retentionMs, wallMs ?? 0)
  const given = known.slice(0, Math.max(bySize, byCopies, byAge)).at(-1)
  const offset = Math.min(given?.nextOffset ?? 0, highWatermark)
  return offset > logStartOffset ? offset : undefined
}

/** Number of oldest segments that can be deleted for their size. Never includes the newest one. */
function countAboveSize(
  segments: readonly SegmentExtent[],
  retentionBytes: number,
  otherBytesFrom: RetainedLog['otherBytesFrom'],
): number {
  if (retentionBytes === 0) return 0
  let rest = segments.reduce((sum, { bytes }) => sum + bytes, 0)
  let given = 0
  for (const { bytes, nextOffset } of segments.slice(0, -1)) {
    rest -= bytes
    if (rest - otherBytesFrom(nextOffset) < retentionBytes) break
    given++
  }
  return given
}

/**
 * Number of oldest segments to delete if logged outbox items also count towards `retentionBytes`. Never includes a
 * segment with an unsettled record, or one newer than the last such item.
 */
function countDisplaced(segments: readonly SegmentExtent[], retentionBytes: number, copies: LogCopies): number {
  const aboveSize = countAboveSize(segments, retentionBytes, () => copies.pinnedBytes)
  const firstKept = segments.findIndex(
    ({ nextOffset }, i) => nextOffset > copies.endedBefore || (segments[i - 1]?.newestTimestamp ?? 0) > copies.untilMs,
  )
  return firstKept < 0 ? aboveSize : Math.min(aboveSize, firstKept)
}

/** Number of oldest segments whose newest record has expired. May include the newest segment. */
function countExpired(segments: readonly SegmentExtent[], retentionMs: number, wallMs: number): number {
  if (retentionMs === 0) return 0
  const firstKept = segments.findIndex(({ newestTimestamp }) => newestTimestamp >= wallMs - retentionMs)
  return firstKept < 0 ? segments.length : firstKept
}

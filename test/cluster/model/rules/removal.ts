/** Says from when on a stored record may be missing, and from when on it must be. */
import type { PartitionLog, StoredRecord } from '../base/history.ts'
import type { Located } from './queries.ts'

const NEVER = Number.POSITIVE_INFINITY

export function trimmedMs({ starts }: PartitionLog, { offset }: StoredRecord): number {
  return starts.find(start => start.offset > offset)?.appliedMs ?? NEVER
}

export function erasedMs(log: PartitionLog, record: StoredRecord): number {
  return laterOfKey(log, record).find(({ isErasure }) => isErasure)?.appliedMs ?? NEVER
}

/** The earliest time at which a compaction or a purge may leave a gap at the record. */
export function foldedMs({ topic, log, record }: Located): number {
  const replacedMs = topic.isCompacted ? (laterOfKey(log, record)[0]?.appliedMs ?? NEVER) : erasedMs(log, record)
  const expires = record.value === null && record.key !== null && (topic.isCompacted || record.isErasure)
  return Math.min(replacedMs, expires ? record.appliedMs + topic.tombstoneRetentionMs : NEVER)
}

export function removableMs(located: Located): number {
  return Math.min(trimmedMs(located.log, located.record), foldedMs(located))
}

export function laterOfKey(
  { records }: PartitionLog,
  { key, offset }: Pick<StoredRecord, 'key' | 'offset'>,
): StoredRecord[] {
  return key === null ? [] : records.slice(offset + 1).filter(later => later.key === key)
}

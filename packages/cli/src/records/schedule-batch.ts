import type { Scheduled } from '@millrace/client'
import { MillraceError, type Outcome } from '@millrace/record'
import type { BatchResult } from './batch-result.ts'
import type { InputRecord } from './record-input.ts'

/** The earliest due time of the records scheduled so far. */
export interface FirstDue {
  timeMs: number
}

/** Schedules each record of a batch. Never rejects, because a batch may fail in part. */
export async function scheduleBatch(
  records: readonly InputRecord[],
  schedule: (record: InputRecord) => Promise<Scheduled>,
  first: FirstDue,
): Promise<BatchResult> {
  const failed: Record<Outcome, number> = { not_stored: 0, unknown: 0 }
  let error: unknown
  let stored = 0
  let bytes = 0
  for (const [i, result] of (await Promise.allSettled(records.map(schedule))).entries()) {
    if (result.status === 'fulfilled') {
      first.timeMs = Math.min(first.timeMs, result.value.due)
      stored++
      bytes += records[i]!.value.length
    } else {
      error ??= result.reason
      failed[result.reason instanceof MillraceError ? result.reason.outcome : 'unknown']++
    }
  }
  return { stored, partitions: new Map(), bytes, failed, error }
}

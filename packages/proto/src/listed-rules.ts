/** The rules of a waiting record, as the SDK and HTTP list them. */
import type { ScheduledRecord } from './gen/millrace/v1alpha1/log_pb.ts'

/** Each is there only if the record was scheduled with it. Times are milliseconds since 1970. */
export interface ListedRules {
  readonly until?: number
  readonly times?: number
  /** Of `times`. */
  readonly timesLeft?: number
  readonly overlap?: { readonly group: string }
  /** With `overlap`: times that were skipped since the record came last. */
  readonly skipped?: number
  /** The limit that `atLatest` has set. */
  readonly latestDue?: number
}

export function listedRules({
  until,
  times,
  timesLeft,
  overlapGroup,
  skipped,
  latestDue,
}: ScheduledRecord): ListedRules {
  return {
    ...(until !== undefined && { until: Number(until) }),
    ...(times > 0 && { times, timesLeft }),
    ...(overlapGroup !== '' && { overlap: { group: overlapGroup }, skipped }),
    ...(latestDue !== undefined && { latestDue: Number(latestDue) }),
  }
}

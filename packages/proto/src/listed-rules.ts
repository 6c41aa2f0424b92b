/** The options of a scheduled record, as the SDK and the HTTP API list them. */
import type { ScheduledRecord } from './gen/millrace/v1alpha1/log_pb.ts'

/** Each option is present only if the record was scheduled with it. Times are Unix milliseconds. */
export interface ListedRules {
  readonly until?: number
  readonly times?: number
  /** Remaining occurrences of a recurring schedule that is limited by `times`. */
  readonly timesLeft?: number
  readonly overlap?: { readonly group: string }
  /** Occurrences of a recurring schedule that the `overlap` option has skipped since the last release. */
  readonly skipped?: number
  /** The time beyond which a scheduled record cannot be postponed, set by the `atLatest` option. */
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

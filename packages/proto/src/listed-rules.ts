/** The options of a scheduled record, as the SDK and the HTTP API list them. */
import type { ScheduledRecord } from './gen/millrace/v1alpha1/log_pb.ts'

/** Each option is present only if the record was scheduled with it. Times are Unix milliseconds. */
export interface ListedRules {
  /** No occurrence is due after this time, in milliseconds since 1970. Absent without that limit. */
  readonly until?: number
  /** The total number of occurrences. Absent without that limit. */
  readonly times?: number
  /** Remaining occurrences of a recurring schedule that is limited by `times`. */
  readonly timesLeft?: number
  /** Present if an occurrence is skipped while the previous one is neither finished nor parked. */
  readonly overlap?: {
    /** The name of the consumer group that must have finished or parked the previous occurrence. */
    readonly group: string
  }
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

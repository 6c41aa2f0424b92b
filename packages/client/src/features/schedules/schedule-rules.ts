/** Options that end a recurring schedule, skip occurrences, or limit how long a record can be postponed. */
import { checkNumber, checkOptions, MillraceError, validateGroupName } from '@millrace/record'
import type { RecordSchedule } from '../../producer/route.ts'

export interface ScheduleRules {
  /** With `cron` or `everyMs`: no occurrence is due after this time. A `Date`, or milliseconds since 1970. */
  readonly until?: Date | number | undefined
  /**
   * With `cron` or `everyMs`: the total number of occurrences. Scheduling the same recurrence again under its `id` does
   * not reset the count, even after the last occurrence; `schedules.cancel` does.
   */
  readonly times?: number | undefined
  /**
   * With `cron` or `everyMs`: skips an occurrence if this consumer group has not yet finished or parked the previous
   * one.
   */
  readonly overlap?:
    | {
        /** The name of a consumer group of this topic. */
        readonly group: string
      }
    | undefined
  /**
   * With `delayMs` or `at`: the maximum total delay in milliseconds, counted from the first call. Later calls that
   * replace the record cannot postpone it further.
   */
  readonly atLatest?: number | undefined
}

type RulesInput = ScheduleRules & Readonly<Partial<Record<'cron' | 'everyMs' | 'delayMs' | 'at', unknown>>>

/**
 * Validates the schedule options locally, because an earlier leader rejects the whole batch for one invalid record.
 * @throws INVALID_ARGUMENT, INVALID_NAME
 */
export function rulesOf(input: RulesInput): RecordSchedule['rules'] {
  const { cron, everyMs, delayMs, at, until, times, overlap, atLatest } = input
  const hasRecurringRules = until !== undefined || times !== undefined || overlap !== undefined
  if (hasRecurringRules && (cron ?? everyMs) === undefined)
    throw invalid('until, times and overlap: require cron or everyMs')
  if (atLatest !== undefined) {
    if ((delayMs ?? at) === undefined) throw invalid('atLatest: requires delayMs or at')
    return { atLatestMs: BigInt(Math.round(checkNumber('scheduleDelayMs', atLatest, 'atLatest'))) }
  }
  if (!hasRecurringRules) return undefined
  return {
    ...(until !== undefined && {
      untilMs: BigInt(checkNumber('until', until instanceof Date ? until.getTime() : until)),
    }),
    ...(times !== undefined && { times: checkNumber('times', times) }),
    ...(overlap !== undefined && { overlapGroup: groupOf(overlap) }),
  }
}

function groupOf(overlap: NonNullable<ScheduleRules['overlap']>): string {
  if (typeof overlap?.group !== 'string')
    throw invalid("overlap: must name a consumer group, as in { group: 'reports' }")
  checkOptions('overlap', overlap, ['group'])
  validateGroupName(overlap.group)
  return overlap.group
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}

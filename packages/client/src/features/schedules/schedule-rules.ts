/** What ends a repeated record, skips it, or limits the wait of a record that is replaced. */
import { checkNumber, checkOptions, MillraceError, validateGroupName } from '@millrace/record'
import type { RecordSchedule } from '../../producer/route.ts'

export interface ScheduleRules {
  /** Of `cron` and `everyMs`: no time after this one counts. A date, or milliseconds since 1970. */
  readonly until?: Date | number | undefined
  /**
   * Of `cron` and `everyMs`: how often the record comes. Scheduling the same repetition again under its `id` does not
   * start another count, not even after the last time; `schedules.cancel` does.
   */
  readonly times?: number | undefined
  /** Of `cron` and `everyMs`: a time is skipped while this consumer group has neither done nor parked the last record. */
  readonly overlap?: { readonly group: string } | undefined
  /**
   * Of `delayMs` and `at`: the longest wait in milliseconds. It counts from the first call, and holds for all that replace
   * the record before it has come.
   */
  readonly atLatest?: number | undefined
}

type RulesInput = ScheduleRules & Readonly<Partial<Record<'id' | 'cron' | 'everyMs' | 'delayMs' | 'at', unknown>>>

/** Checked here as on the leader, where one fault would refuse all records of the batch. @throws INVALID_ARGUMENT, INVALID_NAME */
export function rulesOf(input: RulesInput): RecordSchedule['rules'] {
  const { id, cron, everyMs, delayMs, at, until, times, overlap, atLatest } = input
  const isForRepeated = until !== undefined || times !== undefined || overlap !== undefined
  if (isForRepeated && (cron ?? everyMs) === undefined)
    throw invalid('until, times and overlap: they belong to cron or everyMs')
  if (atLatest !== undefined) {
    if ((delayMs ?? at) === undefined) throw invalid('atLatest: it belongs to delayMs or at')
    return { atLatestMs: BigInt(Math.round(checkNumber('scheduleDelayMs', atLatest, 'atLatest'))) }
  }
  if (!isForRepeated) return undefined
  return {
    isUnnamed: id === undefined,
    ...(until !== undefined && {
      untilMs: BigInt(checkNumber('until', until instanceof Date ? until.getTime() : until)),
    }),
    ...(times !== undefined && { times: checkNumber('times', times) }),
    ...(overlap !== undefined && { overlapGroup: groupOf(overlap) }),
  }
}

function groupOf(overlap: NonNullable<ScheduleRules['overlap']>): string {
  if (typeof overlap?.group !== 'string')
    throw invalid("overlap: it names a consumer group, as in { group: 'reports' }")
  checkOptions('overlap', overlap, ['group'])
  validateGroupName(overlap.group)
  return overlap.group
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}

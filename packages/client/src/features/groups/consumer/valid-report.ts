import { isInRange, optionsError, rangeText } from '@millrace/record'
import { warnOnce } from '../../../base/warning.ts'
import type { Report } from '../member/report-queue.ts'

/**
 * Validates and copies a handler's progress report. An invalid report only causes a warning: it must not fail the job,
 * and throwing inside a callback would crash the process.
 *
 * @returns undefined if the report is invalid
 */
export function validReport(given: Report, topic: string): Report | undefined {
  const { percent, note } = given ?? {}
  const problem = optionsError('report()', given, ['percent', 'note'])?.message ?? problemOf(percent, note)
  if (problem === undefined) return { percent, note }
  warnOnce(`a report on a record of ${topic} was ignored: ${problem}`)
  return undefined
}

/** The message omits the invalid value, so that `warnOnce` deduplicates warnings from a loop. */
function problemOf(percent: unknown, note: unknown): string | undefined {
  if (percent !== undefined && !isInRange('percent', percent)) return `percent must be a ${rangeText('percent')}`
  return note === undefined || typeof note === 'string' ? undefined : 'note must be text'
}

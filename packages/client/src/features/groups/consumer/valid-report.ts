import { isInRange, optionsError, rangeText } from '@millrace/record'
import { warnOnce } from '../../../base/warning.ts'
import type { Report } from '../member/report-queue.ts'

/**
 * A copy of what a handler reports. A wrong report only causes a warning: it must not fail the job, and often comes from a
 * callback, where an error would end the program.
 *
 * @returns undefined for a wrong one
 */
export function validReport(given: Report, topic: string): Report | undefined {
  const { percent, note } = given ?? {}
  const problem = optionsError('report()', given, ['percent', 'note'])?.message ?? problemOf(percent, note)
  if (problem === undefined) return { percent, note }
  warnOnce(`a report on a record of ${topic} was left out: ${problem}`)
  return undefined
}

/** Without the value, or a loop would warn in each round. */
function problemOf(percent: unknown, note: unknown): string | undefined {
  if (percent !== undefined && !isInRange('percent', percent)) return `percent must be a ${rangeText('percent')}`
  return note === undefined || typeof note === 'string' ? undefined : 'note must be text'
}

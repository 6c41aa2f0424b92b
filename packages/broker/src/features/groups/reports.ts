/** Validates handlers' progress reports and stores them on the leader. */
import type { RecordReport } from '@millrace/proto'
import { checkNumber, LIMITS } from '@millrace/record'
import type { ConsumerHost, ReportedRecord } from '@millrace/topics'

/** @throws MillraceError INVALID_ARGUMENT */
export function checkReport(report: RecordReport | undefined): void {
  if (report?.percent !== undefined) checkNumber('percent', report.percent)
}

/** @throws MillraceError INVALID_ARGUMENT */
export function keepReport(
  host: ConsumerHost,
  group: number,
  record: ReportedRecord,
  report: RecordReport | undefined,
): void {
  if (report === undefined) return
  checkReport(report)
  // Copy the prefix: a string slice would pin the whole text in memory, and may end in half a surrogate pair.
  const note = Buffer.from(report.note.slice(0, LIMITS.noteCharactersMax)).toString()
  host.report(group, record, report.percent, note)
}

/** Reports of handlers, as the leader takes them in. */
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
  // A slice alone would keep the whole text in memory, and may end in half of a character.
  const note = Buffer.from(report.note.slice(0, LIMITS.noteCharactersMax)).toString()
  host.report(group, record, report.percent, note)
}

/** Describes the inconsistencies that a restore cannot repair when partitions were copied at different times. */
import type { BackupReport, ResultMismatch } from '@millrace/broker'
import { formatCounted } from '../terminal/quantities.ts'

/** Maximum lines for each kind of mismatch. `--json` lists all. */
const LINES_MAX = 20

export function mismatchLines(
  mismatches: readonly ResultMismatch[],
  lostForks: BackupReport['lostForks'] = [],
): string[] {
  const kinds = Array.from(Map.groupBy(mismatches, ({ kind }) => kind).values(), some => some.map(lineOf))
  const forks = lostForks.map(
    ({ topic, stream, source }) =>
      `fork ${JSON.stringify(stream)} of ${topic} has lost records of its source ${JSON.stringify(source)}: reads from its beginning fail with STREAM_GONE`,
  )
  return [...kinds, mismatches.flatMap(lostJobLines), forks].flatMap(lines => [
    ...lines.slice(0, LINES_MAX),
    ...(lines.length > LINES_MAX ? [`and ${lines.length - LINES_MAX} more like these; --json lists all`] : []),
  ])
}

function lostJobLines(mismatch: ResultMismatch): string[] {
  if (mismatch.kind !== 'lost') return []
  return (mismatch.flows ?? []).map(
    ({ topic, id }) =>
      `flow ${JSON.stringify(id)} of ${topic} has lost jobs that were added in ${mismatch.to}: add them again, then finish the flow if it still waits`,
  )
}

function lineOf(mismatch: ResultMismatch): string {
  switch (mismatch.kind) {
    case 'lost':
      return `results lost: ${mismatch.to} ends before offset ${mismatch.offset}, and lacks results that ${mismatch.from} has delivered; rewind its consumer group to produce them again`
    case 'repeated':
      return `results repeated: ${mismatch.to} has results of jobs that ${mismatch.from} has not done, or lacks`
    case 'dropped':
      return `results dropped: ${mismatch.from} has ${formatCounted(mismatch.records, 'record')} for ${mismatch.to}, which is not in the backup`
    case 'flowEnded': {
      const advice = mismatch.isScheduled
        ? 'it waits although its jobs are no longer counted: finish or cancel it'
        : 'its last record is missing'
      return `flow ${JSON.stringify(mismatch.id)} of ${mismatch.topic} ended after the last entry that its own partition has; ${advice}`
    }
    case 'flowWithoutJobs':
      return `flow ${JSON.stringify(mismatch.id)} of ${mismatch.topic} waits for jobs of ${mismatch.jobs}, which is not in the backup: finish or cancel it`
  }
}

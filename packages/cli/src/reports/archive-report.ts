/** The output of `backup list`. */
import type { ArchiveReport } from '@millrace/broker/archive'
import { formatAge, formatBytes, formatCount, formatCounted } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'

export function archiveLines({ series, gaps, foreign }: ArchiveReport, nowMs: number): readonly string[] {
  const table = tableLines(
    [...left('series', 'topics', 'from', 'to'), ...right('cuts', 'size')],
    series.map(({ name, hasAllTopics, from = '-', to = '-', cuts, bytes }) => [
      name,
      hasAllTopics ? 'all' : 'selected',
      from,
      to,
      formatCount(cuts),
      formatBytes(bytes),
    ]),
  )
  const newest = series
    .flatMap(({ hasAllTopics, to }) => (hasAllTopics && to ? to : []))
    .sort()
    .at(-1)
  return [
    ...table,
    ...series.flatMap(({ damage }) =>
      damage ? `damaged: ${damage.what}, so ${formatCounted(damage.cutsLost, 'later cut')} cannot be restored` : [],
    ),
    ...gaps.map(
      ({ clusterId, from, to }) =>
        `gap: ${clusterId} has no cut between ${from} and ${to} (${formatAge(Date.parse(to) - Date.parse(from))})`,
    ),
    ...(foreign.length > 0 ? [`ignored: ${formatCounted(foreign.length, 'other object')}, such as ${foreign[0]}`] : []),
    newest
      ? `newest cut of all topics: ${newest}, ${formatAge(nowMs - Date.parse(newest))} ago`
      : 'no cut of all topics',
  ]
}

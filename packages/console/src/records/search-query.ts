/** Parses a record search from the URL's query. */
import { type Present, parseTime, TIME_FORMS } from '../base/parse-time.ts'
import type { SearchQuery } from './search.ts'

/** @returns the search, or an error message if it is invalid */
export function queryOf(topic: string, query: URLSearchParams, present: Present): SearchQuery | string {
  const field = (name: string): string => query.get(name) ?? ''
  const isLive = field('live') === 'yes'
  const [since, until] = isLive ? ['', ''] : [field('since'), field('until')]
  const sinceMs = parseTime(since, present)?.fromMs
  const untilMs = parseTime(until, present, sinceMs)?.endMs
  if (since !== '' && sinceMs === undefined) return `“Since” cannot be read: write ${TIME_FORMS}.`
  if (until !== '' && untilMs === undefined) return `“Until” cannot be read: write ${TIME_FORMS}.`
  if (sinceMs !== undefined && untilMs !== undefined && untilMs <= sinceMs) return '“Until” is before “Since”.'
  return {
    topic,
    sinceMs,
    untilMs,
    key: field('key'),
    terms: field('text')
      .split('&&')
      .map(term => term.trim())
      .filter(Boolean),
    partition: field('partition') === '' ? undefined : Number(field('partition')),
    isLive,
    withControl: field('control') === 'yes',
  }
}

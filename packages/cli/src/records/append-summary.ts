/** What `append` says at its end. */
import type { Flow } from '@millrace/client'
import { describeError } from '../terminal/cli-error.ts'
import { printable } from '../terminal/printable.ts'
import { formatBytes, formatCount, formatCounted } from '../terminal/quantities.ts'
import type { AppendCounts } from './append-stream.ts'
import { ConditionFailed, placeText, type RecordPlace } from './key-condition.ts'

export interface AppendSummary {
  readonly topic: string
  readonly counts: AppendCounts
  readonly seconds: number
  /** Something that the reader should know about the input. */
  readonly hint: string | undefined
  /** When the first record comes, milliseconds since 1970; undefined: they were appended at once. */
  readonly due?: number | undefined
  /** The key of all records, where the command line gives it. */
  readonly key?: string | undefined
  /** Of the last record that was stored under a condition. */
  readonly place?: RecordPlace | undefined
  /** Of which the record is the last one. */
  readonly flow?: Flow | undefined
}

/** For people. */
export function summaryText({ topic, counts, seconds, hint, due, key, place, flow }: AppendSummary): string {
  if (flow !== undefined) return flowText(flow)
  const { appended, partitions, bytes } = counts
  const spread = [...partitions].map(([partition, count]) => `${partition}: ${formatCount(count)}`).join(', ')
  const where = spread === '' ? '' : ` (partition ${spread})`
  const rate = seconds > 0 ? `, ${formatCount(Math.round(appended / seconds))}/s` : ''
  const keyed = key === undefined ? '' : ` with the key ${JSON.stringify(key)}`
  const what = `${formatCounted(appended, 'record')} (${formatBytes(bytes)})${keyed}`
  const verb = due === undefined ? 'appended' : 'scheduled'
  const first = due === undefined || appended === 0 ? '' : `; ${dueText(due, appended)}`
  const next = place === undefined ? '' : `; the next --expect is ${placeText(place)}`
  const text = `${verb} ${what} to ${topic}${where} in ${seconds.toFixed(2)} s${rate}${first}${next}`
  return hint === undefined ? text : `${text}\nmillrace: ${hint}`
}

function flowText({ topic, id, state }: Flow): string {
  const what =
    state === 'waiting' ? 'its last record waits for its jobs' : `it is ${state}, and takes no other last record`
  return `flow ${printable(id)} of ${topic}: ${what}`
}

function dueText(due: number, records: number): string {
  if (!Number.isFinite(due)) return 'nothing comes, since the repetition has ended'
  return `${records === 1 ? 'it' : 'the first'} comes at ${new Date(due).toISOString()}`
}

/** For programs: one line. */
export function summaryJson({ topic, counts, seconds, hint, due, place, flow }: AppendSummary): string {
  const { appended, partitions, failed, bytes, error } = counts
  const stored = due === undefined ? { appended } : { scheduled: appended, due: Number.isFinite(due) ? due : null }
  return JSON.stringify({
    topic,
    ...(flow === undefined ? stored : { scheduled: appended, flow }),
    bytes,
    seconds,
    partitions: Object.fromEntries(partitions),
    notStored: failed.not_stored,
    unknown: failed.unknown,
    ...(place === undefined ? {} : { position: placeText(place) }),
    ...(error instanceof ConditionFailed ? { obstacle: placeText(error.obstacle) } : {}),
    ...(error === undefined ? {} : { error: describeError(error) }),
    ...(hint === undefined ? {} : { hint }),
  })
}

/** What became of the records that are not counted as appended; the reason follows. */
export function failureText({ not_stored: notStored, unknown }: AppendCounts['failed']): string {
  if (notStored + unknown === 0) return 'stopped: '
  return `${formatCount(notStored)} not stored, ${formatCount(unknown)} unknown: `
}

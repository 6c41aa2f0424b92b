/** The summary that `millrace append` prints when it ends. */
import type { Flow } from '@millrace/client'
import { describeError } from '../terminal/cli-error.ts'
import { printable } from '../terminal/printable.ts'
import { formatBytes, formatCount, formatCounted } from '../terminal/quantities.ts'
import type { AppendCounts } from './append-stream.ts'
import { ConditionFailed, positionText, type RecordPosition } from './key-condition.ts'

export interface AppendSummary {
  readonly topic: string
  readonly counts: AppendCounts
  readonly seconds: number
  /** A hint for the user about the input's format. */
  readonly hint: string | undefined
  /** Due time of the first scheduled record, in Unix milliseconds. Undefined for a plain append. */
  readonly due?: number | undefined
  /** The key of all records, if `--key` gave a literal one. */
  readonly key?: string | undefined
  /** Position of the last record, if a conditional append succeeded. */
  readonly place?: RecordPosition | undefined
  /** The flow whose last record was scheduled. */
  readonly flow?: Flow | undefined
}

/** Formats the append summary as text. */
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
  const next = place === undefined ? '' : `; the next --expect is ${positionText(place)}`
  const text = `${verb} ${what} to ${topic}${where} in ${seconds.toFixed(2)} s${rate}${first}${next}`
  return hint === undefined ? text : `${text}\nmillrace: ${hint}`
}

function flowText({ topic, id, state }: Flow): string {
  const what =
    state === 'waiting' ? 'its last record waits for its jobs' : `it is ${state}, and takes no other last record`
  return `flow ${printable(id)} of ${topic}: ${what}`
}

function dueText(due: number, records: number): string {
  if (!Number.isFinite(due)) return 'nothing is due, since the schedule has ended'
  return `${records === 1 ? 'it' : 'the first'} is due at ${new Date(due).toISOString()}`
}

/** Formats the append summary as one line of JSON. */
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
    ...(place === undefined ? {} : { position: positionText(place) }),
    ...(error instanceof ConditionFailed ? { obstacle: positionText(error.obstacle) } : {}),
    ...(error === undefined ? {} : { error: describeError(error) }),
    ...(hint === undefined ? {} : { hint }),
  })
}

/** Returns an error message prefix that counts the failed records by outcome. */
export function failureText({ not_stored: notStored, unknown }: AppendCounts['failed']): string {
  if (notStored + unknown === 0) return 'stopped: '
  return `${formatCount(notStored)} not stored, ${formatCount(unknown)} unknown: `
}

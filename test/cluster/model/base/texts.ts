/** Describes calls, answers and faults in one line each, for the log and for the report of a failure. */
import type { DrawnRecord, Request } from './calls.ts'
import type { Attempt, History, Place } from './history.ts'
import type { Fault } from './plan.ts'

const LISTED_MAX = 6

function listed(texts: readonly string[]): string {
  const more = texts.length > LISTED_MAX ? `, and ${texts.length - LISTED_MAX} more` : ''
  return `[${texts.slice(0, LISTED_MAX).join(', ')}${more}]`
}

function drawnText({ name, key, bytes, id, flow, ...rest }: DrawnRecord): string {
  const parts = [name, 'topic' in rest && `in ${rest.topic}`, key, bytes === null && 'tombstone', id, flow]
  return parts.filter(Boolean).join(' ')
}

function fieldsText(fields: object): string {
  const shown = (name: string, value: unknown): string => {
    if (name === 'records') return listed((value as DrawnRecord[]).map(drawnText))
    return name === 'record' ? `[${drawnText(value as DrawnRecord)}]` : JSON.stringify(value).replaceAll('"', '')
  }
  return Object.entries(fields)
    .flatMap(([name, value]) => (value === undefined ? [] : ` ${name}=${shown(name, value)}`))
    .join('')
}

export function requestText({ op, ...fields }: Request): string {
  return op + fieldsText(fields)
}

export function faultText({ id: _, atMs: __, during: ___, kind, ...fields }: Fault): string {
  return kind + fieldsText(fields)
}

export function answerText({ id, outcome, error, answer, node, endedMs }: Attempt, { topics }: History): string {
  if (!Number.isFinite(endedMs)) return 'no answer'
  const { results, records, failed, cut, names: _, ...fields } = answer
  const placeOf = ({ partition, offset }: Place): string => `${partition}/${offset}`
  const places =
    results?.map(({ outcome, place, isDuplicate }) =>
      place ? `${placeOf(place)}${isDuplicate ? ' duplicate' : ''}` : outcome,
    ) ?? (records ?? failed)?.map(placeOf)
  const stored = topics.flatMap(({ partitions }) =>
    partitions.flatMap(log => log.records.filter(({ name }) => name?.startsWith(`${id}.`))),
  )
  const others = [...new Set(stored.flatMap(({ leader }) => leader ?? []))].filter(other => other !== node)
  return [
    error === undefined ? outcome : `${outcome} ${error.code} (${error.message})`,
    places && ` ${listed(places)}`,
    fieldsText({ ...fields, cut: cut && Object.fromEntries(cut) }),
    node && `, from node ${node}`,
    others.length > 0 && `, stored by node ${others.join(' and ')}`,
  ]
    .filter(Boolean)
    .join('')
}

/**
 * Renders a record as one line of JSON, for the HTTP routes and `millrace tail --json`. Pure. The value is JSON if its
 * content type is, else a string if it is UTF-8, else base64 with `"encoding":"base64"`. The members have a fixed
 * order, so that lines can be compared.
 */
import type { RecordData } from '@millrace/record'
import { escapeLineSeparators } from './line-separators.ts'

export interface PlacedRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Leader's time of the append, milliseconds since 1970. */
  readonly timestamp: number
  readonly record: Omit<RecordData, 'createTime'>
}

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Renders a record as a line of JSON, without a trailing newline. */
export function renderRecord({ topic, partition, offset, timestamp, record }: PlacedRecord): string {
  const place = `"topic":${JSON.stringify(topic)},"partition":${partition},"offset":${offset},"timestamp":${timestamp}`
  const due = record.scheduledFor === undefined ? '' : `,"scheduledFor":${record.scheduledFor}`
  return `{${place}${due},${renderKey(record.key)},${renderValue(record)}${renderHeaders(record)}}`
}

function renderKey(key: Uint8Array | null): string {
  if (key === null) return '"key":null'
  const text = decodeText(key)
  return text === undefined
    ? `"key":"${base64(key)}","keyEncoding":"base64"`
    : `"key":${escapeLineSeparators(JSON.stringify(text))}`
}

/** Renders the JSON fields that describe a record's value. */
export function renderValue({
  value,
  contentType,
  isControl,
}: Pick<RecordData, 'value' | 'contentType' | 'isControl'>): string {
  if (value === null) return `"value":null,"tombstone":true${isControl ? ',"control":true' : ''}`
  const text = decodeText(value)
  if (text === undefined) return `"value":"${base64(value)}","encoding":"base64"`
  const json = isJson(contentType) ? asJson(text) : undefined
  return `"value":${escapeLineSeparators(json ?? JSON.stringify(text))}`
}

function renderHeaders({ headers }: PlacedRecord['record']): string {
  if (headers.length === 0) return ''
  const shown = headers.map(({ name, value }) => ({ name, value: decodeText(value) ?? { base64: base64(value) } }))
  // Header names may repeat, but the keys of a JSON object must be unique.
  const byName = new Map(shown.map(({ name, value }) => [name, value]))
  const members = Array.from(byName, ([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`)
  const list = byName.size === shown.length ? '' : `,"headerList":${JSON.stringify(shown)}`
  return escapeLineSeparators(`,"headers":{${members.join(',')}}${list}`)
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64')
}

export function decodeText(bytes: Uint8Array): string | undefined {
  try {
    return strictUtf8.decode(bytes)
  } catch {
    return undefined // Bytes that are not UTF-8 are shown as base64.
  }
}

function isJson(contentType: string): boolean {
  const type = contentType.split(';', 1)[0]!.trim().toLowerCase()
  return type === 'application/json' || type.endsWith('+json')
}

/** Returns valid JSON verbatim on one line, else undefined. Re-serialising would change numbers above 2^53. */
function asJson(text: string): string | undefined {
  try {
    JSON.parse(text)
  } catch {
    return undefined // Not JSON, despite its content type: shown as a string.
  }
  return onOneLine(text)
}

/**
 * Removes line breaks and indentation from valid JSON. This is safe because JSON strings cannot contain raw line
 * breaks.
 */
export function onOneLine(json: string): string {
  return /[\n\r]/.test(json) ? json.replaceAll(/[\n\r][\t\n\r ]*/g, '') : json
}

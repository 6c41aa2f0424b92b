/** Records as short text, for tables. */
import { bytesOf, oneLine, textOf } from '../base/bytes.ts'
import { size } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

export type FoundRecord = Answer<'ConsoleService', 'searchRecords'>['records'][number]

/** Names a record of a topic: `1:42`. */
export function nameOf(partition: number, offset: string): string {
  return `${partition}:${offset}`
}

export function keyText(key: string | undefined): string {
  if (key === undefined) return ''
  const bytes = bytesOf(key)
  return oneLine(textOf(bytes) ?? `${size(bytes.length)}, binary`)
}

/** Returns a record's headers. Names may repeat, and values are base64. */
export function headersOf({
  headers,
  headerList,
}: NonNullable<FoundRecord['record']>): readonly { readonly name: string; readonly value: string }[] {
  return headerList.length > 0 ? headerList : Object.entries(headers).map(([name, value]) => ({ name, value }))
}

const EVENTS: ReadonlyMap<string, string> = new Map([
  ['used', 'was read, which renews its time to live'],
  ['released', 'lost a fork'],
  ['expired', 'expired'],
])

/** Describes the stream event that a control record represents. */
export function controlText({ record }: FoundRecord): string {
  const header = headersOf(record!).find(({ name }) => name === 'millrace-stream')
  const event = oneLine(textOf(bytesOf(header?.value ?? '')) || 'changed')
  return `The stream ${EVENTS.get(event) ?? `was ${event}`}`
}

/** Formats a record's value on one line. For a binary value, gives its type and size. */
export function valueText(found: FoundRecord): string {
  if (found.record!.isControl) return controlText(found)
  const { record, valueBytes, valueFrom } = found
  const { value, contentType } = record!
  if (value === undefined) return 'no value'
  const bytes = bytesOf(value)
  const isCut = bytes.length < valueBytes
  const text = textOf(bytes, isCut)
  if (text === undefined) return `${contentType || 'binary'}, ${size(valueBytes)}`
  return `${valueFrom > 0 ? '…' : ''}${oneLine(text)}`
}

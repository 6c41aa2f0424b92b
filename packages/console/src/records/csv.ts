/** Records as CSV (RFC 4180). Pure. */
import { bytesOf, textOf } from '../base/bytes.ts'
import { iso } from '../base/time.ts'
import type { FoundRecord } from './record-text.ts'

const COLUMNS = ['time', 'partition', 'offset', 'key', 'value'] as const

export function csvOf(records: readonly FoundRecord[]): string {
  const rows = records.map(({ partition, record }) => {
    const { timestamp, offset, key, value } = record!
    return [iso(timestamp), String(partition), offset, shown(key), shown(value)].map(cell).join(',')
  })
  return `${[COLUMNS.join(','), ...rows].join('\r\n')}\r\n`
}

function shown(base64: string | undefined): string {
  return base64 === undefined ? '' : (textOf(bytesOf(base64)) ?? base64)
}

/** Escapes a CSV cell. A leading apostrophe stops spreadsheets from running it as a formula. */
function cell(text: string): string {
  const safe = /^[=+\-@\t\r]/.test(text) ? `'${text}` : text
  return /[",\n\r]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

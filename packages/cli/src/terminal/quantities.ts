/** Parses and formats sizes, durations and counts. Unknown units are rejected. */
import { formatDuration as exactDuration, formatSize, type QuantityRange, readQuantity } from '@millrace/broker/text'
import { CliError } from './cli-error.ts'
import { EXIT } from './exit-code.ts'

/** Parses a size such as `128MiB`, `1GB` or `4096` into bytes. */
export function parseSize(text: string): number {
  return parseQuantity(text, { kind: 'size' })
}

/** Parses a duration such as `7d` or `500ms` into milliseconds, which are also the default unit. */
export function parseDuration(text: string): number {
  return parseQuantity(text, { kind: 'duration' })
}

/** Parses an integer within bounds. `name` identifies the option in error messages. */
export function parseCount(text: string, name: string, min: number, max?: number): number {
  return parseQuantity(text, { kind: 'number', min, max }, name)
}

export function parseQuantity(text: string, range: QuantityRange, name?: string): number {
  const value = readQuantity(text, range)
  if (typeof value === 'number') return value
  throw new CliError(`${name === undefined ? '' : `${name}: `}"${text}" is not ${value}`, EXIT.usage)
}

/** Refuses a duration without a unit, where it removes data: `30` would be 30 ms, and is seldom meant so. */
export function checkUnit(text: string, name: string): void {
  const isBare = /^[\d.]+$/.test(text.trim()) && Number(text) > 0
  if (isBare)
    throw new CliError(`${name}: "${text}" needs a unit, such as ${text.trim()}d or ${text.trim()}h`, EXIT.usage)
}

/** Formats a size, such as `14.2 MiB`. */
export function formatBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB']
  let value = bytes
  let unit = 0
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024
    unit += 1
  }
  return `${unit === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`
}

/** Formats a number with thousands separators. */
export function formatCount(count: number): string {
  return count.toLocaleString('en-US')
}

/** Formats a count with its noun: `1 record`, `1,234 records`. */
export function formatCounted(count: number, noun: string, nouns = `${noun}s`): string {
  return `${formatCount(count)} ${count === 1 ? noun : nouns}`
}

/** Formats a duration in the largest fitting unit: `7d`, `90m`, `1.5s`. */
export function formatDuration(ms: number): string {
  const exact = exactDuration(ms)
  if (!exact.endsWith('ms')) return exact
  return ms >= 1000 ? `${(ms / 1000).toFixed(1)}s` : `${Math.round(ms)}ms`
}

/** A number, size or duration in the form that options take. */
export function formatQuantity(kind: QuantityRange['kind'], value: number): string {
  if (kind === 'number' || value === 0) return String(value)
  return kind === 'size' ? formatSize(value) : formatDuration(value)
}

/** Formats an age in its largest unit: `5s`, `3m`, `2h`, `4d`. */
export function formatAge(ms: number): string {
  const [unit, size] = (
    [
      ['d', 86_400_000],
      ['h', 3_600_000],
      ['m', 60_000],
    ] as const
  ).find(([, of]) => ms >= of) ?? ['s', 1_000]
  return `${Math.max(0, Math.floor(ms / size))}${unit}`
}

/**
 * Parses times as RFC 3339 defines them (https://www.rfc-editor.org/rfc/rfc3339); time, seconds and zone may be left
 * out. Date.parse would use the zone of the machine where none is given, and turn 30 February into 2 March.
 */

const TIME = /^(\d{4})-(\d\d)-(\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?: ?([Zz]|[+-]\d\d(?::?\d\d)?))?)?$/

const DAY_MS = 86_400_000

/**
 * `2026-01-31`, `2026-01-31T12:00`, `2026-01-31T12:00:00.5+02:00`. Without a zone it is UTC.
 *
 * @returns milliseconds since 1970; undefined for another form, or for a date or time that does not exist
 */
export function parseTime(text: string): number | undefined {
  const match = TIME.exec(text)
  if (match === null) return undefined
  const [year, month, day, hour, minute, second] = match.slice(1, 7).map(part => Number(part ?? 0)) as Six
  const dayMs = new Date(0).setUTCFullYear(year, month - 1, day)
  const date = new Date(dayMs)
  if (date.getUTCMonth() !== month - 1 || date.getUTCDate() !== day) return undefined
  const timeMs = ((hour * 60 + minute) * 60 + second) * 1_000 + Math.floor(Number(`0.${match[7] ?? 0}`) * 1_000)
  const zoneMs = zoneOffset(match[8] ?? 'Z')
  if (minute > 59 || second > 59 || timeMs > DAY_MS || zoneMs === undefined) return undefined
  return dayMs + timeMs - zoneMs
}

type Six = [number, number, number, number, number, number]

/** Offset of the zone from UTC in milliseconds. */
function zoneOffset(zone: string): number | undefined {
  if (zone.toUpperCase() === 'Z') return 0
  const [hours, minutes] = [Number(zone.slice(1, 3)), Number(zone.slice(3).replace(':', '') || 0)]
  if (hours > 23 || minutes > 59) return undefined
  return (zone.startsWith('-') ? -1 : 1) * (hours * 60 + minutes) * 60_000
}

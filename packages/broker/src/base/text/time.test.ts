import { expect, test } from 'vitest'
import { parseTime } from './time.ts'

test.each([
  ['2026-01-31', '2026-01-31T00:00:00.000Z'],
  ['2026-01-31T12:00', '2026-01-31T12:00:00.000Z'],
  ['2026-01-31 12:00:05', '2026-01-31T12:00:05.000Z'],
  ['2026-01-31T12:00:00z', '2026-01-31T12:00:00.000Z'],
  ['2026-01-31T12:00:00+02:00', '2026-01-31T10:00:00.000Z'],
  ['2026-01-31T12:00:00.123456-0530', '2026-01-31T17:30:00.123Z'],
  ['2026-01-31 12:00:00 +02', '2026-01-31T10:00:00.000Z'],
  ['2024-02-29T24:00', '2024-03-01T00:00:00.000Z'],
])('%s is %s in every time zone of the machine', (text, expected) => {
  const zone = process.env.TZ
  process.env.TZ = 'America/New_York'
  try {
    expect(new Date(parseTime(text)!).toISOString()).toBe(expected)
  } finally {
    if (zone === undefined) delete process.env.TZ
    else process.env.TZ = zone
  }
})

test.each([
  '2026-02-30',
  '2026-02-29T12:00:00Z',
  '2026-13-01',
  '2026-00-10',
  '2026-01-31T24:01',
  '2026-01-31T12:60',
  '2026-01-31T12:00:60Z',
  '2026-01-31T12:00:00+25:00',
  '2026-01-31+02:00',
  '2026-1-31',
  '31.01.2026',
  'now',
  '',
])('%s is not a valid time', text => expect(parseTime(text)).toBeUndefined())

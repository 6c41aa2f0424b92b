import { afterEach, expect, test, vi } from 'vitest'
import { parseTime } from './parse-time.ts'
import { clock } from './time.ts'

const nowMs = Date.parse('2026-01-02T08:00:00Z')
const from = (text: string, utc = true, afterMs = 0) => {
  const span = parseTime(text, { nowMs, utc }, afterMs)
  return span && new Date(span.fromMs).toISOString().replace(/(:00)?\.000Z$/, '')
}

afterEach(() => {
  vi.unstubAllEnvs()
  vi.useRealTimers()
})

test.each([
  ['07:40', '2026-01-02T07:40'],
  ['7:40:05', '2026-01-02T07:40:05'],
  ['23:50', '2026-01-01T23:50'],
  ['1 Jan 07:40', '2026-01-01T07:40'],
  ['24 Dec', '2025-12-24T00:00'],
  ['24 Dec 2024 07:40:05.5', '2024-12-24T07:40:05.500Z'],
  ['10 min', '2026-01-02T07:50'],
  ['2 days ago', '2025-12-31T08:00'],
  ['2026-01-31 12:00', '2026-01-31T12:00'],
  ['2026-01-01T12:00:00+02:00', '2026-01-01T10:00'],
  ['Thu, 01 Jan 2026 12:00:00 GMT', '2026-01-01T12:00'],
  ['1767225600000', '2026-01-01T00:00'],
])('%s', (text, expected) => {
  expect(from(text)).toBe(expected)
})

test.each(['', 'soon 1', '25:00', '07:60', '30 Feb 07:40', '1 Foo', '2026-13-01', '10 mim'])(
  '"%s" is no time',
  text => {
    expect(from(text)).toBeUndefined()
  },
)

test('what the page writes is read as the same time, in either zone and across summer time', () => {
  vi.stubEnv('TZ', 'America/New_York')
  vi.useFakeTimers({ now: nowMs })
  for (const utc of [true, false])
    for (const agoMs of [1, 4 * 3_600_000, 30 * 3_600_000, 180 * 86_400_000])
      expect(parseTime(clock(nowMs - agoMs, 'ms', utc), { nowMs, utc })?.fromMs).toBe(nowMs - agoMs)
  expect([from('02:40', false), from('02:40 UTC', false)]).toEqual(['2026-01-02T07:40', '2026-01-02T02:40'])
})

test('the end of a range includes its minute or day, and may be still to come', () => {
  const lengths = ['07:40', '07:40:05', '1 Jan'].map(text => parseTime(text, { nowMs, utc: true })!)
  expect(lengths.map(({ fromMs, endMs }) => endMs - fromMs)).toEqual([60_000, 1_000, 86_400_000])
  expect(from('08:30', true, nowMs - 60_000)).toBe('2026-01-02T08:30')
})

import { expect, test } from 'vitest'
import { parseFrom, parseUntil } from './start-position.ts'

const NOW = new Date('2026-01-02T08:00:00Z')

test.each([
  ['07:40', '2026-01-02T07:40Z'],
  ['9:40+02:00', '2026-01-02T07:40Z'],
  ['23:50', '2026-01-01T23:50Z'],
  ['10 min', '2026-01-02T07:50Z'],
  ['2 days', '2025-12-31T08:00Z'],
  ['500ms', '2026-01-02T07:59:59.500Z'],
])('%s is a time, as the console writes it', (text, time) => {
  expect([parseFrom(text, NOW), parseUntil(text, NOW)]).toEqual([{ time: new Date(time) }, new Date(time)])
})

test('an offset is no end', () => {
  expect(() => parseUntil('42', NOW)).toThrow('--until: "42" is neither a time')
})

test('an age beyond the range of dates is refused', () => {
  expect(() => parseFrom('9000000000000000ms', NOW)).toThrow('--from: "9000000000000000ms" is none of')
  expect(() => parseUntil('9000000000000000ms', NOW)).toThrow('--until: "9000000000000000ms" is neither')
})

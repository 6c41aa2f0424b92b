import { expect, test } from 'vitest'
import { nextOccurrence } from './recurrence.ts'

const ms = (time: string): number => new Date(time).getTime()
const next = (cron: string, timeZone: string, after: string): string =>
  new Date(nextOccurrence({ cron, timeZone, everyMs: 0n }, ms(after), ms(after))).toISOString()

test.for([
  ['a time of day', '0 3 * * *', '', '2026-05-01T02:00:00Z', '2026-05-01T03:00:00.000Z'],
  ['the time itself', '0 3 * * *', '', '2026-05-01T03:00:00Z', '2026-05-02T03:00:00.000Z'],
  ['summer time', '0 3 * * *', 'Europe/Berlin', '2026-07-01T02:00:00Z', '2026-07-02T01:00:00.000Z'],
  [
    'a time that the change leaves out',
    '30 2 * * *',
    'Europe/Berlin',
    '2026-03-28T12:00:00Z',
    '2026-03-29T01:00:00.000Z',
  ],
  ['a time that the change repeats', '30 2 * * *', 'Europe/Berlin', '2026-10-24T12:00:00Z', '2026-10-25T00:30:00.000Z'],
  ['the day after it', '30 2 * * *', 'Europe/Berlin', '2026-10-25T00:30:00Z', '2026-10-26T01:30:00.000Z'],
  ['29 February', '0 0 29 2 *', '', '2026-03-01T00:00:00Z', '2028-02-29T00:00:00.000Z'],
] as const)('%s', ([, cron, timeZone, after, expected]) => {
  expect(next(cron, timeZone, after)).toBe(expected)
})

test('the same expression is worked out for times in any order', () => {
  const after = ['2026-05-03T12:00:00Z', '2026-05-01T12:00:00Z', '2026-05-01T13:00:00Z', '2026-05-03T02:59:59Z']
  expect(after.map(time => next('0 3 * * *', '', time).slice(0, 10))).toEqual([
    '2026-05-04',
    '2026-05-02',
    '2026-05-02',
    '2026-05-03',
  ])
})

test('an interval goes on from the last time, and leaves out what was missed', () => {
  const every = (lastMs: number, nowMs: number): number =>
    nextOccurrence({ cron: '', timeZone: '', everyMs: 1_000n }, lastMs, nowMs)
  expect([every(500, 600), every(500, 1_500), every(500, 7_700), every(9_000, 5_000)]).toEqual([
    1_500, 2_500, 8_500, 10_000,
  ])
})

test('an expression that never comes again, or is wrong, is named', () => {
  expect(nextOccurrence({ cron: '0 0 30 2 *', timeZone: '', everyMs: 0n }, 0, ms('2026-01-01'))).toBe(0)
  expect(() => next('61 * * * *', '', '2026-01-01')).toThrow(/cron "61 \* \* \* \*"/)
  expect(() => next('0 3 * * *', 'Europe/Nowhere', '2026-01-01')).toThrow(/Europe\/Nowhere/)
})

const FORWARD = '2026-03-28T23:00:00Z'
const BACK = '2026-10-24T22:00:00Z'

test.for([
  ['30 2,14 * * *', FORWARD, '01:00 12:30 00:30'],
  ['30 2,14 * * *', BACK, '00:30 13:30 01:30'],
  ['30 2-14/12 * * *', FORWARD, '01:00 12:30 00:30'],
  ['0 30 2-14/12 * * *', BACK, '00:30 13:30 01:30'],
  ['30 1-3 * * *', FORWARD, '00:30 01:00 01:30'],
  ['30 1-3 * * *', BACK, '23:30 00:30 02:30'],
  ['15,45 2 * * *', FORWARD, '01:00 00:15 00:45'],
  ['15,45 2 * * *', BACK, '00:15 00:45 01:15'],
  ['30 * * * *', FORWARD, '23:30 00:30 01:30 02:30'],
  ['30 * * * *', BACK, '22:30 23:30 00:30 01:30 02:30'],
] as const)('%s in Berlin, from %s on, when the clocks change', ([cron, midnight, expected]) => {
  let time: string = midnight
  const times = expected.split(' ').map(() => {
    time = next(cron, 'Europe/Berlin', time)
    return time.slice(11, 16)
  })
  expect(times.join(' ')).toBe(expected)
})

test('a record that waits goes on, although its expression would be refused now', () => {
  expect(next('0 10 * * ? *', '', '2026-05-01T02:00:00Z')).toBe('2026-05-01T02:10:00.000Z')
})

import { expect, test } from 'vitest'
import { about, counted, duration, parseDuration, parseSize, rate, shortDuration, size } from './quantities.ts'

test('numbers', () => {
  expect([counted(1, 'record'), counted('2000', 'record'), counted(0, 'record')]).toEqual([
    '1 record',
    '2,000 records',
    '0 records',
  ])
  expect([about(999_999), about(48_240_000), about('3100000000')]).toEqual(['999,999', '48.2 million', '3.1 billion'])
  expect([rate(undefined), rate(0), rate(0.25), rate(420), rate(12_345)]).toEqual([
    '–',
    '0/s',
    '0.3/s',
    '420/s',
    '12k/s',
  ])
  expect([size(0), size(1_023), size(1_536), size('75161927680')]).toEqual(['0 B', '1023 B', '1.5 KiB', '70 GiB'])
})

test('times', () => {
  const texts = [-5, 200, 9_940, 9_960, 60_000, 660_000, 3_600_000, 86_400_000, 172_800_000].map(duration)
  expect(texts).toEqual(['0.0 s', '0.2 s', '9.9 s', '10 s', '1 min', '11 min', '1 h', '24 h', '2 days'])
})

test('what people write', () => {
  expect(['90m', ' 7 D', '1.5h', '250', '1w'].map(parseDuration)).toEqual([
    5_400_000, 604_800_000, 5_400_000, 250, 604_800_000,
  ])
  for (const ms of [200, 10_000, 600_000, 3_600_000, 259_200_000]) expect(parseDuration(duration(ms))).toBe(ms)
  expect(['5 mins', '2 Hours', '1 day', '5 ms'].map(parseDuration)).toEqual([300_000, 7_200_000, 86_400_000, 5])
  expect(['', 'soon', '-1h', '5x', 'h'].map(parseDuration)).toEqual(Array(5).fill(undefined))
  expect(['10GiB', '1 kib', '5', '5gb'].map(parseSize)).toEqual([10 * 2 ** 30, 1_024, 5, undefined])
  for (const ms of [1, 1_500, 90_000, 3_600_000, 604_800_000]) expect(parseDuration(shortDuration(ms))).toBe(ms)
  expect([shortDuration(604_800_000), shortDuration(0)]).toEqual(['7d', '0ms'])
})

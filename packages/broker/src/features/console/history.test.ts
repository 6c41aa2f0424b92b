import { expect, test } from 'vitest'
import { diskFullInMs } from './disk-forecast.ts'
import { History } from './history.ts'
import { LONG, SERIES_BYTES, Series, SHORT } from './series.ts'

const HOUR_MS = 3_600_000
/** A time at which a long step begins. */
const START = 1_700_000_100_000 - (1_700_000_100_000 % LONG.stepMs)

test('a series has each step of the last hours, and gaps where nothing was looked at', () => {
  const series = new Series()
  for (let step = 0; step < 10; step++)
    if (step !== 4 && step !== 5) series.put(START + step * SHORT.stepMs + 7, step, false)
  expect(series.read(SHORT, START, START + 11 * SHORT.stepMs)).toEqual([0, 1, 2, 3, NaN, NaN, 6, 7, 8, 9, NaN, NaN])
  expect(series.read(SHORT, START - SHORT.stepMs, START)).toEqual([NaN, 0])
})

test('long steps have the mean, or the largest of a maximum', () => {
  const [mean, most] = [new Series(), new Series()]
  for (let step = 0; step < 15; step++) {
    mean.put(START + step * SHORT.stepMs, step, false)
    most.put(START + step * SHORT.stepMs, 20 - step, true)
  }
  expect(mean.read(LONG, START, START + LONG.stepMs)).toEqual([4.5, 12])
  expect(most.read(LONG, START, START + LONG.stepMs)).toEqual([20, 10])
})

test('what is older than a series holds is gone, also after a long pause', () => {
  const series = new Series()
  const end = START + 3 * SHORT.count * SHORT.stepMs
  for (let at = START; at <= end; at += SHORT.stepMs) series.put(at, 1, false)
  const { count, stepMs } = SHORT
  expect(series.read(SHORT, end - count * stepMs, end)).toEqual([NaN, ...Array(count).fill(1)])
  series.put(end + 48 * HOUR_MS, 2, false)
  expect(series.read(SHORT, end + 48 * HOUR_MS - stepMs, end + 48 * HOUR_MS)).toEqual([NaN, 2])
  // A clock that was set back changes nothing that is known.
  series.put(end, 5, false)
  expect(series.read(SHORT, end + 48 * HOUR_MS, end + 48 * HOUR_MS)).toEqual([2])
})

test('at its limit the history drops what has been quiet for longest, and says so', () => {
  const history = new History(2 * SERIES_BYTES)
  history.add(START, [
    { series: 'topic/a/bytes', value: 1 },
    { series: 'topic/b/bytes', value: 1 },
    { series: 'topic/c/bytes', value: 0 },
  ])
  expect([history.get('topic/c/bytes'), history.isCut]).toEqual([undefined, false])
  history.add(START + SHORT.stepMs, [
    { series: 'topic/a/bytes', value: 1 },
    { series: 'topic/b/bytes', value: 0 },
    { series: 'topic/c/bytes', value: 1 },
  ])
  expect(history.isCut).toBe(true)
  expect(['a', 'b', 'c'].map(name => history.get(`topic/${name}/bytes`) !== undefined)).toEqual([true, false, true])
  const none = new History(0)
  none.add(START, [{ series: 'topic/a/bytes', value: 1 }])
  expect(none.get('topic/a/bytes')).toBeUndefined()
})

test('a disk that fills says when it will be full', () => {
  const free = (perStep: number, steps: number) => {
    const series = new Series()
    for (let step = 0; step <= steps; step++) series.put(START + step * SHORT.stepMs, 1e9 - step * perStep, false)
    return diskFullInMs(series, START + steps * SHORT.stepMs)
  }
  // 5e8 in an hour, and 5e8 are left.
  expect(free(5e8 / 120, 120)! / HOUR_MS).toBeCloseTo(1, 3)
  expect(free(0, 120)).toBeUndefined()
  expect(free(-5e6, 120)).toBeUndefined()
  expect(free(5e6, 5)).toBeUndefined()
  expect(free(1e3, 120)).toBeUndefined()
  expect(diskFullInMs(undefined, START)).toBeUndefined()
})

/** The time of day that a node uses when clocks are changed or wrong. */
import * as fc from 'fast-check'
import { beforeEach, expect, test } from 'vitest'
import { ClusterTime } from './cluster-time.ts'

const NOW_MS = 1_700_000_000_000
const DAY_MS = 86_400_000

let wallMs: number
let monotonicMs: number
let uptimeMs: number
let time: ClusterTime

beforeEach(() => {
  wallMs = NOW_MS
  monotonicMs = 500
  uptimeMs = 90_000
  time = new ClusterTime({ wallMs: () => wallMs, monotonicMs: () => monotonicMs, uptimeMs: () => uptimeMs })
})

function pass(ms: number): void {
  wallMs += ms
  monotonicMs += ms
  uptimeMs += ms
}

test('is that of the node’s own clock, which may be adjusted a little', () => {
  pass(1_000)
  wallMs += 4_000
  expect(time.wallMs()).toBe(NOW_MS + 5_000)
  wallMs -= 3_000
  expect(time.wallMs()).toBe(NOW_MS + 2_000)
})

test('does not follow a clock that jumps, until other nodes confirm it', () => {
  wallMs += DAY_MS
  pass(20_000)
  expect(time.wallMs()).toBe(NOW_MS + 20_000)
  time.compare([-DAY_MS, -DAY_MS])
  expect([time.wallMs(), time.doubt]).toEqual([NOW_MS + 20_000, expect.stringContaining('off by 86400 s')])
  time.compare([0, 10])
  expect([time.wallMs(), time.doubt]).toEqual([NOW_MS + DAY_MS + 20_000, undefined])
})

test('follows a changed clock after a while when no other node answers', () => {
  wallMs += DAY_MS
  time.compare([])
  expect(time.wallMs()).toBe(NOW_MS)
  wallMs -= DAY_MS
  pass(20_000)
  time.compare([])
  expect(time.wallMs()).toBe(NOW_MS + 20_000)
  wallMs += DAY_MS
  expect(time.wallMs()).toBe(NOW_MS + 20_000)
  pass(10_000)
  time.compare([])
  expect(time.wallMs()).toBe(NOW_MS + DAY_MS + 30_000)
})

test('is right at once after the machine was suspended', () => {
  wallMs += DAY_MS
  uptimeMs += DAY_MS
  expect(time.wallMs()).toBe(NOW_MS + DAY_MS)
  pass(5)
  expect(time.wallMs()).toBe(NOW_MS + DAY_MS + 5)
})

test('is that of most clocks when the own one was wrong from the start, until that is corrected', () => {
  time.compare([-DAY_MS, -DAY_MS + 200])
  expect(time.wallMs()).toBe(NOW_MS - DAY_MS + 200)
  pass(60_000)
  // Nobody answers: the earlier comparison still applies.
  time.compare([])
  expect([time.wallMs(), time.doubt]).toEqual([NOW_MS - DAY_MS + 60_200, expect.stringContaining('off by 86400 s')])
  wallMs -= DAY_MS
  expect(time.wallMs()).toBe(NOW_MS - DAY_MS + 60_200)
  time.compare([0, 200])
  expect([time.wallMs(), time.doubt]).toEqual([NOW_MS - DAY_MS + 60_000, undefined])
})

test('is unknown when two clocks disagree', () => {
  time.compare([DAY_MS])
  expect([time.isKnown, time.wallMs()]).toEqual([false, NOW_MS])
  time.compare([DAY_MS, 0])
  expect([time.isKnown, time.doubt]).toEqual([true, undefined])
})

test('nothing that waits comes early while two clocks disagree, also when one of them is set again', () => {
  time.compare([-DAY_MS])
  expect(time.dueMs(false)).toBe(NOW_MS - DAY_MS)
  wallMs += 60_000
  expect(time.dueMs(false)).toBe(NOW_MS - DAY_MS)
  pass(1_000)
  expect(time.dueMs(false)).toBe(NOW_MS - DAY_MS + 1_000)
})

test('is in whole milliseconds, however the clocks are compared, set and suspended', async () => {
  const ms = fc.double({ min: -2 * DAY_MS, max: 2 * DAY_MS, noNaN: true })
  const step = fc.record({
    kind: fc.constantFrom('pass', 'set', 'suspend', 'compare'),
    ms,
    skewsMs: fc.array(ms, { maxLength: 4 }),
  })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), steps => {
      for (const { kind, ms, skewsMs } of steps) {
        if (kind === 'pass') pass(Math.abs(ms))
        if (kind === 'set') wallMs += ms
        if (kind === 'suspend') uptimeMs += Math.abs(ms)
        if (kind === 'compare') time.compare(skewsMs)
        for (const timeMs of [time.wallMs(), time.dueMs(true), time.dueMs(false) ?? 0])
          expect(timeMs).toSatisfy(Number.isInteger)
      }
    }),
  )
})

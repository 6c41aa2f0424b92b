import { expect, test } from 'vitest'
import { CrashTrials } from './crash-trials.ts'

function setUp() {
  const trials = new CrashTrials()
  const [videos, images] = ['videos', 'images'].map(queue => ({ queue, isBusy: false }))
  for (const member of [videos!, images!]) trials.add(member)
  return { trials, videos: videos!, images: images! }
}

function suspect(member: { queue: string; isBusy: boolean }, crashesLeft: number) {
  const state = { isOver: false, isExcused: false }
  const excuse = (): void => {
    state.isExcused = true
  }
  return { member, partition: member, crashesLeft, state, isOpen: () => !state.isOver, excuse }
}

test('a decisive trial shares its process with no other trial', () => {
  const { trials, videos, images } = setUp()
  const [first, second] = [suspect(videos, 2), suspect(images, 2)]
  expect([trials.admit(first, 0), trials.admit(second, 0)]).toEqual([true, true])
  second.state.isOver = true
  const decisive = suspect(images, 1)
  expect(trials.admit(decisive, 0)).toBe(false)
  first.state.isOver = true
  expect(trials.admit(decisive, 0)).toBe(true)
  expect(trials.admit(suspect(videos, 2), 0)).toBe(false)
  expect(decisive.state.isExcused).toBe(false)
})

test('a suspect waits only for a time, and then neither record can be parked', () => {
  const { trials, videos, images } = setUp()
  const both = [suspect(videos, 1), suspect(images, 1)] as const
  trials.admit(both[0], 0)
  expect([trials.admit(both[1], 19_999), trials.admit(both[1], 20_000)]).toEqual([false, true])
  expect(both.map(({ state }) => state.isExcused)).toEqual([true, true])
})

test('other jobs go on beside a decisive trial, and those of another group excuse it', () => {
  const { trials, videos, images } = setUp()
  const video = suspect(videos, 1)
  trials.admit(video, 0)
  expect([trials.allowsStarts(videos, 0), trials.allowsStarts(images, 0)]).toEqual([true, true])
  trials.starting(videos)
  expect(video.state.isExcused).toBe(false)
  trials.starting(images)
  expect(video.state.isExcused).toBe(true)
})

test('after an excused crash, the record runs alone for a time', () => {
  const { trials, videos, images } = setUp()
  const allowed = (nowMs: number) => [images, videos].map(member => trials.allowsStarts(member, nowMs))
  videos.isBusy = true
  const image = suspect(images, 0)
  trials.admit(image, 0)
  expect(allowed(0)).toEqual([false, false])
  videos.isBusy = false
  expect(allowed(1_000)).toEqual([true, false])
  expect(allowed(41_000)).toEqual([true, true])
  expect(image.state.isExcused).toBe(false)
})

test.each([
  [0, 40_000, true],
  [-2, 160_000, false],
])('a job that never ends delays a record with %d crashes left by %d ms', (crashesLeft, waitMs, isExcused) => {
  const { trials, videos, images } = setUp()
  videos.isBusy = true
  const image = suspect(images, crashesLeft)
  trials.admit(image, 0)
  expect([trials.allowsStarts(images, waitMs - 1), trials.allowsStarts(images, waitMs)]).toEqual([false, true])
  expect(image.state.isExcused).toBe(isExcused)
})

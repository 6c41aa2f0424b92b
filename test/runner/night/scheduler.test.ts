import { expect, test } from 'vitest'
import { fakeList, fakeSeeds } from './fake-suites.ts'
import { type Night, nextNight, tallyOf, withAddition, withTime } from './night.ts'
import type { NightSuite, Stretch } from './night-suite.ts'
import { CORES, nextStretch, waitingItems } from './scheduler.ts'

const MINUTE_MS = 60_000
const newNight = (minutes: number, last?: Night): Night => nextNight(last, 'a', minutes * MINUTE_MS, 0)
const itemsOf = (length: number): string[] => Array.from({ length }, (_, at) => `item${at}`)
const minutesOf = (night: Night, suite: string): number => tallyOf(night, suite).spentMs / MINUTE_MS

/** Plays a night on a simulated clock. An item takes a minute, and a seed two seconds. */
function play(start: Night, suites: readonly NightSuite[]): { night: Night; stretches: Stretch[] } {
  let night = start
  const stretches: Stretch[] = []
  const running: { stretch: Stretch; endMs: number }[] = []
  for (;;) {
    const busy = running.map(({ stretch }) => stretch.suite)
    const next = running.length < CORES ? nextStretch(night, suites, busy) : undefined
    if (next !== undefined) {
      stretches.push(next)
      const ms = 'items' in next ? next.items.length * MINUTE_MS : next.seconds * 1_000
      running.push({ stretch: next, endMs: night.elapsedMs + ms })
      continue
    }
    const first = running.sort((a, b) => a.endMs - b.endMs).shift()
    if (first === undefined) return { night, stretches }
    const { stretch, endMs } = first
    const names = busy.map(({ name }) => name)
    const addition = 'items' in stretch ? { ended: stretch.items } : { seeds: Math.ceil(stretch.seconds / 2) }
    night = withAddition(withTime(night, names, endMs - night.elapsedMs), stretch.suite.name, addition)
  }
}

test('suites divide the time of both cores by their shares, and a long stretch stays long', () => {
  const small = itemsOf(9).map(name => fakeSeeds(name, { share: 3 }))
  const lists = ['files', 'mutants'].map(name => fakeList(name, itemsOf(500), { share: 20 }))
  const suites = [fakeSeeds('drawn', { share: 33, stretchMsMax: 20 * MINUTE_MS }), ...lists, ...small]
  const { night, stretches } = play(newNight(120), suites)
  for (const { name, share } of suites) expect(Math.abs(minutesOf(night, name) - 2.4 * share), name).toBeLessThan(3)
  expect(night.elapsedMs).toBeLessThanOrEqual(121 * MINUTE_MS)
  expect(stretches.filter(({ suite }) => suite.name === 'drawn').length).toBeLessThanOrEqual(5)
})

test('the time that a finished suite does not need goes to the others', () => {
  const suites = [fakeList('short', itemsOf(3), { share: 10 }), ...['a', 'b', 'c'].map(name => fakeSeeds(name))]
  const { night } = play(newNight(30), suites)
  expect(suites.map(({ name }) => Math.round(minutesOf(night, name)))).toEqual([3, 19, 19, 19])
})

test('a stretch begins at the seed after the last one that has ended', () => {
  const night = withAddition(newNight(10), 'a', { seeds: 412 })
  expect(nextStretch(night, [fakeSeeds('a')], [])).toMatchObject({ firstSeed: 100_413, seedsMax: 99_588 })
})

test('the next night continues with the remaining items, and a new item goes first', () => {
  const suite = fakeList('mutants', ['a', 'b', 'c', 'd', 'e'])
  const first = play(newNight(3), [suite]).night
  const second = play(newNight(3, first), [suite]).night
  expect([first, second].map(night => tallyOf(night, 'mutants').ended.join(''))).toEqual(['abc', 'dea'])
  const changed = fakeList('mutants', ['a', 'b', 'd', 'e', 'f'])
  expect(waitingItems(newNight(3, second), changed).join('')).toBe('fbdea')
})

test('a suite runs neither beside itself nor, if it is exclusive, beside another exclusive one', () => {
  const [a, b] = ['a', 'b'].map(name => fakeList(name, ['x', 'y'], { exclusive: true }))
  const other = fakeSeeds('other')
  expect(nextStretch(newNight(10), [a!, b!, other], [a!])?.suite).toBe(other)
  expect(nextStretch(newNight(10), [other], [other])).toBeUndefined()
})

test('nothing starts after the budget, and an abandoned suite gets no more time', () => {
  expect(nextStretch(withTime(newNight(1), [], MINUTE_MS), [fakeList('a', ['x'])], [])).toBeUndefined()
  expect(nextStretch(withAddition(newNight(1), 'a', { isAbandoned: true }), [fakeSeeds('a')], [])).toBeUndefined()
})

import { expect, test } from 'vitest'
import { fakeList, fakeSeeds } from './fake-suites.ts'
import { nextNight, type Tally, tallyOf, withAddition } from './night.ts'
import type { Stretch } from './night-suite.ts'
import { StretchReader } from './stretch-reader.ts'

const SEEDS: Stretch = { suite: fakeSeeds('sim'), firstSeed: 11, seedsMax: 100, seconds: 60 }
const ITEMS: Stretch = { suite: fakeList('list', ['a', 'b', 'c']), items: ['a', 'b'], seed: 1 }

function tallyAfter(stretch: Stretch, lines: readonly string[], end: (reader: StretchReader) => Partial<Tally>): Tally {
  const reader = new StretchReader(stretch)
  const additions = [...lines.map(line => reader.read(line) ?? {}), end(reader)]
  const start = nextNight(undefined, 'a', 1_000, 0)
  const night = additions.reduce((sum, addition) => withAddition(sum, 'suite', addition), start)
  return tallyOf(night, 'suite')
}

test('each verdict counts once, and a failed seed has the command that repeats it', () => {
  const lines = ['11: ok', '12: FAILED', '  FAILED; details', '13: ok', '2 passed, 1 failed']
  expect(tallyAfter(SEEDS, lines, reader => reader.end('ended with exit code 1'))).toMatchObject({
    seeds: 3,
    passed: 2,
    failed: 1,
    failures: ['12: FAILED\n  repeat: sim --seed 12 --seeds 1'],
    isAbandoned: false,
  })
})

test('a failure that belongs to no seed is repeated by the whole stretch', () => {
  const lines = ['11: ok', '12: ok', 'NEVER OCCURRED: a torn write', '2 passed, 1 failed']
  expect(tallyAfter(SEEDS, lines, reader => reader.end('ended with exit code 1'))).toMatchObject({
    failed: 1,
    failures: ['NEVER OCCURRED: a torn write\n  repeat: sim --seed 11 --seeds 2'],
  })
})

test.each([
  ['crashes', ['11: ok'], 'ended with exit code 134', 1],
  ['exits with an error after its counts', ['11: ok', '1 passed, 0 failed'], 'ended with exit code 3', 1],
  ['runs no seed', ['0 passed, 0 failed'], undefined, 0],
])('a simulation that %s fails and is abandoned', (_, lines, error, passed) => {
  expect(tallyAfter(SEEDS, lines, reader => reader.end(error))).toMatchObject({ passed, failed: 1, isAbandoned: true })
})

test('an item without a verdict does not pass, whatever the last line says', () => {
  const lines = ['not run: x (no curl)', 'a: ok', '2 passed, 0 failed']
  expect(tallyAfter(ITEMS, lines, reader => reader.end(undefined))).toMatchObject({
    passed: 1,
    failed: 1,
    ended: ['a'],
    skipped: ['b'],
    notRun: ['x (no curl)', 'b (its process ended without a result)'],
  })
})

test('an item that the end of the night stops keeps its turn, unless it has had half of the night', () => {
  const cutAfter = (ms: number): Tally => tallyAfter(ITEMS, ['a: ok'], reader => reader.cut(ms, 100_000))
  expect(cutAfter(49_000)).toMatchObject({ passed: 1, failed: 0, skipped: [], notRun: [] })
  expect(cutAfter(50_000)).toMatchObject({ passed: 1, skipped: ['b'], notRun: ['b (did not end within 50 s)'] })
})

import { create } from '@bufbuild/protobuf'
import { PurgeRowSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { foldFrames, framesOf } from '../../testing/folds.ts'
import { keptBytes } from './files/manifest.ts'
import { isPurgeDue, nextFold } from './fold-decision.ts'
import { NO_FOLD } from './fold-state.ts'

const { manifest } = await foldFrames(framesOf([['a=1', 'b=1']]))
const segments = [10, 20, 30, 40].map(nextOffset => ({
  firstIndex: 0,
  lastIndex: 0,
  nextOffset,
  newestTimestamp: 100 * nextOffset,
  bytes: keptBytes(manifest) / 2,
}))
const partition = {
  rule: { ...NO_FOLD, end: 2, latestBelow: 2 },
  erasures: { size: 0, purge: create(PurgeRowSchema) },
  unreadTombstones: () => [],
  clearedBelow: Number.POSITIVE_INFINITY,
  isFirstFileDamaged: false,
  manifest,
  segments,
  logStartOffset: 0,
  highWatermark: 40,
}

test.each([
  ['ends before the open segment', {}, 0, 5_000, 30],
  ['ends before uncommitted records', { highWatermark: 29 }, 0, 5_000, 20],
  ['ends before young records', {}, 2_500, 5_000, 20],
  ['waits until the log is as large as the files', {}, 3_500, 5_000, undefined],
  ['waits for agreeing clocks if age counts', {}, 1, undefined, undefined],
  ['needs no clock otherwise', {}, 0, undefined, 30],
  ['waits for the previous one', { rule: { ...NO_FOLD, end: 10, latestBelow: 10 } }, 0, 5_000, undefined],
  ['does not wait for a purge', { rule: { ...NO_FOLD, end: 40, latestBelow: 2 } }, 0, 5_000, 40],
])('a fold %s', (_, changes, compactionLagMs, nowMs, end) => {
  expect(nextFold({ ...partition, ...changes }, { keep: 'latest', compactionLagMs }, nowMs)?.end).toBe(end)
})

test.each([
  ['gathers erasures for half of the time', false, 2, 10_499, false],
  ['begins then, even during a fold', false, 10, 10_500, true],
  ['begins if its time lies far in the future', false, 2, 0, true],
  ['begins at once if it is urgent', true, 2, 10_000, true],
  ['gathers urgent erasures during a fold', true, 10, 10_000, false],
])('a purge %s', (_, isUrgent, end, nowMs, isDue) => {
  const erasures = { size: 1, purge: create(PurgeRowSchema, { waiting: { time: 10_000n, isUrgent } }) }
  expect(isPurgeDue({ ...partition, rule: { ...NO_FOLD, end }, erasures }, { eraseWithinMs: 1_000 }, nowMs)).toBe(isDue)
})

test('tombstones begin to age again if a clock was ahead', () => {
  const ahead = { below: 2, sinceMs: 9e12 }
  const rule = { ...partition.rule, aging: ahead, erasuresAging: ahead }
  const now = { below: 2, sinceMs: 5_000 }
  expect(nextFold({ ...partition, rule, segments: [] }, { keep: 'latest' }, 5_000)).toEqual({
    ...rule,
    aging: now,
    erasuresAging: now,
  })
})

test('no tombstone ages during an unfinished purge', () => {
  const rule = { ...partition.rule, end: 40 }
  const erasures = { ...partition.erasures, size: 1, purge: create(PurgeRowSchema, { offset: 40n }) }
  expect(nextFold({ ...partition, rule, erasures }, {}, 5_000)).toBeUndefined()
  expect(nextFold({ ...partition, rule, erasures }, { keep: 'latest' }, 5_000)).toEqual({ ...rule, latestBelow: 30 })
})

test('aged erasures are removed only below the first tombstone that a group has not handled', () => {
  const rule = { ...partition.rule, erasuresAging: { below: 2, sinceMs: 0 } }
  const next = (...offsets: number[]) =>
    nextFold(
      { ...partition, rule, unreadTombstones: () => offsets.map(offset => ({ offset })) },
      { tombstoneRetentionMs: 1 },
      5_000,
    )
  expect([next(), next(7), next(7, 1), next(0)].map(fold => fold?.erasuresBelow)).toEqual([2, 2, 1, undefined])
})

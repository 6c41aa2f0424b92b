import { expect, test } from 'vitest'
import { foldFrames, framesOf } from '../../testing/folds.ts'
import { keptBytes } from './files/manifest.ts'
import { nextFold } from './fold-decision.ts'
import { NO_FOLD } from './fold-state.ts'

const { manifest } = await foldFrames(framesOf([['a=1', 'b=1']]))
const segments = [10, 20, 30, 40].map(nextOffset => ({
  firstIndex: 0,
  lastIndex: 0,
  nextOffset,
  newestTimestamp: 100 * nextOffset,
  bytes: keptBytes(manifest) / 2,
}))
const partition = { rule: { ...NO_FOLD, end: 2 }, manifest, segments, logStartOffset: 0, highWatermark: 40 }

test.each([
  ['ends before the open segment', {}, 0, 5_000, 30],
  ['ends before uncommitted records', { highWatermark: 29 }, 0, 5_000, 20],
  ['ends before young records', {}, 2_500, 5_000, 20],
  ['waits until the log is as large as the files', {}, 3_500, 5_000, undefined],
  ['waits for agreeing clocks if age counts', {}, 1, undefined, undefined],
  ['needs no clock otherwise', {}, 0, undefined, 30],
  ['waits for the previous one', { rule: { ...NO_FOLD, end: 10 } }, 0, 5_000, undefined],
])('a fold %s', (_, changes, compactionLagMs, nowMs, end) => {
  expect(nextFold({ ...partition, ...changes }, { compactionLagMs }, nowMs)?.end).toBe(end)
})

import { encodeRecordSet, FrameKind, MillraceError, NO_PRODUCER, sealFrame } from '@millrace/record'
import { expect, test } from 'vitest'
import { WorkMeter } from '../work-meter.ts'
import { firstSince } from './time-search.ts'

const START_MS = 1_800_000_000_000
const minute = (count: number): number => START_MS + count * 60_000

/** One record for each minute, whose producer is so many minutes ahead. */
function logOf(minutes: number, leadAt: (offset: number) => number) {
  const frameAt = (at: number) => {
    const { bytes: payload, codec } = encodeRecordSet([{ key: null, value: '', createTime: minute(at + leadAt(at)) }])
    const body = { kind: FrameKind.records, codec, recordCount: 1, payload }
    const position = { group: 1, index: at + 1, term: 1, baseOffset: at, timestamp: minute(at), previousChain: 0 }
    return sealFrame({ ...body, producerId: NO_PRODUCER, producerEpoch: 0, sequence: 0 }, position)
  }
  const log = {
    logBytes: 1_000,
    logStartOffset: 0,
    highWatermark: minutes,
    reads: 0,
    damaged: -1,
    offsetAtTime: async (ms: number) => Math.min(minutes, Math.max(0, Math.ceil((ms - START_MS) / 60_000))),
    read: async (offset: number) => {
      log.reads++
      if (offset === log.damaged) throw new MillraceError('RANGE_DAMAGED', 'damaged')
      return { frames: [frameAt(offset)], nextOffset: offset + 1, highWatermark: minutes }
    },
  }
  return log
}

const search = async (log: ReturnType<typeof logOf>, at: number, shortBytes: number): Promise<number> =>
  (await firstSince(log, minute(at), shortBytes, new WorkMeter())).offset

test('in a short log a single record that is ahead is found, however far', async () => {
  const log = logOf(100, at => (at === 7 ? 500_000 : 0))
  expect(await Promise.all([3, 50, 400_000, 600_000].map(at => search(log, at, 1_000)))).toEqual([3, 7, 7, -1])
})

test.each([0, 2, 10, 59, 600])('in a long log samples find a clock that is %i minutes ahead', async lead => {
  for (const wanted of [1_000, 1_990, 1_999]) {
    const log = logOf(2_000, at => (at < 200 ? 0 : lead))
    expect(await search(log, wanted + lead, 0)).toBe(wanted)
    expect(log.reads).toBeLessThan(20)
  }
})

test('a clock that was ahead long ago does not make the search longer', async () => {
  const log = logOf(2_000, at => (at < 1_000 ? 100 : 0))
  expect(await search(log, 1_900, 0)).toBe(1_900)
  expect(log.reads).toBeLessThan(20)
})

test('damage counts only near the time', async () => {
  const log = Object.assign(
    logOf(100, () => 0),
    { damaged: 20 },
  )
  expect(await search(log, 50, 1_000)).toBe(50)
  await expect(search(log, 21, 1_000)).rejects.toMatchObject({ code: 'RANGE_DAMAGED' })
})

/** How much of a log may be deleted, for any sizes and ages of its segments. */
import type { SegmentExtent } from '@millrace/log-store'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type LogCopies, logStartAfterRetention, type RetainedLog } from './retention-decision.ts'

const NONE = { retentionMs: 0, retentionBytes: 0 }

/** Segments of one entry with ten offsets and 100 bytes, one second apart. The first ends at time 1,000. */
function segments(count: number): SegmentExtent[] {
  return Array.from({ length: count }, (_, i) => {
    const index = i + 2
    return {
      firstIndex: index,
      lastIndex: index,
      nextOffset: 10 * (i + 1),
      newestTimestamp: 1_000 * (i + 1),
      bytes: 100,
    }
  })
}

const log = { logStartOffset: 0, otherBytesFrom: () => 0 }

function logOf(count: number, over: Partial<RetainedLog> = {}) {
  return { ...log, segments: segments(count), applied: count + 1, highWatermark: 10 * count, ...over }
}

describe('by age', () => {
  const config = { ...NONE, retentionMs: 5_000 }

  test('a segment is deleted when its newest record is older than retentionMs', () => {
    expect(logStartAfterRetention(logOf(4), config, 6_000)).toBeUndefined()
    expect(logStartAfterRetention(logOf(4), config, 6_001)).toBe(10)
    expect(logStartAfterRetention(logOf(4), config, 8_500)).toBe(30)
  })

  test('the last segment is deleted too when it has expired: an idle topic becomes empty', () => {
    expect(logStartAfterRetention(logOf(4), config, 1e9)).toBe(40)
  })

  test('nothing is deleted without a trusted time, or with retentionMs 0', () => {
    expect(logStartAfterRetention(logOf(4), config, undefined)).toBeUndefined()
    expect(logStartAfterRetention(logOf(4), NONE, 1e15)).toBeUndefined()
  })
})

describe('by size', () => {
  test('the fewest segments that have retentionBytes are kept', () => {
    const at = (retentionBytes: number) => logStartAfterRetention(logOf(4), { ...NONE, retentionBytes }, undefined)
    expect([400, 301, 300, 299, 201, 200, 1].map(at)).toEqual([undefined, undefined, 10, 10, 10, 20, 30])
  })

  test('the newest segment is kept, however small the limit is', () => {
    expect(logStartAfterRetention(logOf(1), { ...NONE, retentionBytes: 1 }, undefined)).toBeUndefined()
  })
})

test('entries that are not applied are kept, and do not count', () => {
  const bySize = { ...NONE, retentionBytes: 100 }
  expect(logStartAfterRetention(logOf(4, { applied: 3, highWatermark: 20 }), bySize, undefined)).toBe(10)
  const config = { ...NONE, retentionMs: 1 }
  expect(logStartAfterRetention(logOf(4, { applied: 3, highWatermark: 20 }), config, 1e9)).toBe(20)
  expect(logStartAfterRetention(logOf(4, { applied: 1, highWatermark: 0 }), config, 1e9)).toBeUndefined()
})

test('nothing changes when the log already starts there', () => {
  const config = { ...NONE, retentionMs: 5_000 }
  expect(logStartAfterRetention(logOf(4, { logStartOffset: 10 }), config, 6_500)).toBeUndefined()
  expect(logStartAfterRetention({ ...logOf(0), segments: [] }, config, 1e9)).toBeUndefined()
})

test('entries of consumer groups do not count towards retentionBytes', () => {
  // Half of each segment of 100 bytes.
  const log = logOf(4, { otherBytesFrom: offset => 5 * (40 - offset) })
  expect(logStartAfterRetention(log, { ...NONE, retentionBytes: 100 }, undefined)).toBe(20)
  expect(logStartAfterRetention(log, { ...NONE, retentionBytes: 101 }, undefined)).toBe(10)
})

test('every log keeps unexpired records and at least retentionBytes', async () => {
  const logs = fc.array(
    fc.record({ entries: fc.integer({ min: 1, max: 5 }), bytes: fc.integer({ min: 1, max: 50 }), ms: fc.nat(100) }),
    {
      maxLength: 12,
    },
  )
  const limits = fc.record({ retentionMs: fc.nat(300), retentionBytes: fc.nat(300) })
  await fc.assert(
    fc.property(logs, limits, fc.nat(2_000), fc.nat(60), (parts, config, wallMs, appliedIndex) => {
      let [index, offset, time] = [1, 0, 0]
      const all = parts.map(({ entries, bytes, ms }) => {
        const firstIndex = index + 1
        index += entries
        offset += entries
        time += ms
        return { firstIndex, lastIndex: index, nextOffset: offset, newestTimestamp: time, bytes }
      })
      const highWatermark = all.findLast(({ lastIndex }) => lastIndex <= appliedIndex)?.nextOffset ?? 0
      const retained = { ...log, segments: all, applied: appliedIndex, highWatermark }
      const start = logStartAfterRetention(retained, config, wallMs)
      if (start === undefined) return
      expect(start).toBeLessThanOrEqual(highWatermark)
      const gone = all.filter(({ nextOffset }) => nextOffset <= start)
      const isOld = config.retentionMs > 0 && gone.every(s => s.newestTimestamp < wallMs - config.retentionMs)
      const applied = all.filter(({ firstIndex }) => firstIndex <= appliedIndex)
      const rest = applied.slice(gone.length).reduce((sum, { bytes }) => sum + bytes, 0)
      const isTooMuch = config.retentionBytes > 0 && rest >= config.retentionBytes
      expect(isOld || isTooMuch).toBe(true)
    }),
    { numRuns: 500 },
  )
})

describe('copies of results', () => {
  const startWith = (over: Partial<LogCopies>, all = segments(4)) => {
    const copies = { untilMs: 4_000, endedBefore: 40, pinnedBytes: 0, ...over }
    const retained = logOf(4, { segments: all, otherBytesFrom: () => 400, copies })
    return logStartAfterRetention(retained, { ...NONE, retentionBytes: 100 }, undefined)
  }

  test('push out only segments whose jobs have all ended', () => {
    expect([40, 29, 10, 9].map(endedBefore => startWith({ endedBefore }))).toEqual([30, 20, 10, undefined])
  })

  test('wait for the last job if all jobs come before all results', () => {
    const jobsFirst = segments(4).map(segment => ({ ...segment, nextOffset: 40 }))
    expect([39, 40].map(endedBefore => startWith({ endedBefore }, jobsFirst))).toEqual([undefined, 40])
  })

  test('push out nothing after the last copy, and scheduled records do not count', () => {
    expect([startWith({ untilMs: 1_500 }), startWith({ pinnedBytes: 200 })]).toEqual([20, 10])
  })
})

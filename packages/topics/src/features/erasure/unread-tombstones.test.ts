import { create } from '@bufbuild/protobuf'
import { ErasureRowSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { firstUnread } from './unread-tombstones.ts'

const DAY_MS = 86_400_000
/** The tombstone at offset n was requested on day n. */
const tombstones = [1, 2, 3].map(n => create(ErasureRowSchema, { offset: BigInt(n), time: BigInt(n * DAY_MS) }))
const readerWith = (...open: number[]) => ({
  name: 'crm',
  firstUnsettled: Math.min(...open),
  isSettled: (offset: number) => !open.includes(offset),
})

test('another parked record holds no tombstone', () => {
  expect(firstUnread(tombstones, readerWith(0), { retentionMs: 0 }, 0)).toBeUndefined()
  expect(firstUnread(tombstones, readerWith(0, 2), { retentionMs: 0 }, 0)).toMatchObject({ group: 'crm', offset: 2 })
})

test.each([
  ['30 days without a limit of age', { retentionMs: 0 }, [30.9, 31, 33], [1, 2, undefined]],
  ['the retention', { retentionMs: 45 * DAY_MS }, [45.9, 46, 48], [1, 2, undefined]],
  ['30 days if the retention does not apply', { retentionMs: 1, cleanupPolicy: 'compact' }, [30.9, 31], [1, 2]],
  [
    'any time in a topic that keeps records until they are consumed',
    { retentionMs: 0, untilConsumed: true },
    [1e4],
    [1],
  ],
] as const)('a tombstone waits for %s', (_, settings, days, offsets) => {
  expect(days.map(day => firstUnread(tombstones, readerWith(1, 2, 3), settings, day * DAY_MS)?.offset)).toEqual(offsets)
})

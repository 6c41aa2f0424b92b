import { MillraceError } from '@millrace/record'
import { beforeEach, expect, test } from 'vitest'
import { PartitionCursor } from './partition-cursor.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { StreamRetry } from './stream-retry.ts'

const TIMEOUT_MS = 10_000

let nowMs: number
let retry: StreamRetry
beforeEach(() => {
  nowMs = 0
  retry = new StreamRetry({ now: () => nowMs, connectTimeoutMs: TIMEOUT_MS } as ReaderContext, {} as StreamOptions)
})

const cursorOf = (partition: number): PartitionCursor =>
  new PartitionCursor('orders', { partition, from: { at: 'earliest' } }, false)

const damaged = (firstOffset: number): MillraceError =>
  new MillraceError('RANGE_DAMAGED', 'damaged', { details: { firstOffset, nextOffset: firstOffset + 1 } })

test('a range that stays damaged ends the read, although nodes answer and other partitions have records', () => {
  const [cursor, other] = [cursorOf(0), cursorOf(1)]
  for (nowMs of [5_000, 5_000 + TIMEOUT_MS - 1]) {
    retry.check(damaged(3), [cursor])
    retry.subscribed()
    retry.received()
  }
  retry.check(damaged(7), [other])
  retry.check(new MillraceError('NO_LEADER', 'an election'), [cursor])
  nowMs++
  expect(() => retry.check(damaged(3), [cursor])).toThrow(damaged(3))
  // A stream of many partitions asks again for all of them.
  expect(() => retry.check(damaged(3), [other, cursor])).toThrow(damaged(3))
})

test('each damaged range has its own time for a repair', () => {
  const cursor = cursorOf(0)
  retry.check(damaged(3), [cursor])
  nowMs += TIMEOUT_MS
  expect(() => retry.check(damaged(7), [cursor])).not.toThrow()
})

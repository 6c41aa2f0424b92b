import type { Frame } from '@millrace/record'
import { collectGarbage } from '@millrace/record/testing'
import { expect, test } from 'vitest'
import { TestLog, testBase } from '../testing/index.ts'
import { type GroupTail, TailCache } from './tail-cache.ts'

const PAYLOAD_BYTES = 10_000
const STOPPED_CLOCK = { monotonicMs: () => 0 }

/** Appends frames that are referenced only by the tail afterwards. */
function appendWeakly(tail: GroupTail, count: number): { refs: WeakRef<Frame>[]; first: number } {
  const frames = new TestLog(1, testBase()).append(count, { payload: new Uint8Array(PAYLOAD_BYTES) })
  tail.append(frames)
  return { refs: frames.map(frame => new WeakRef(frame)), first: frames[0]!.header.index }
}

/** The indexes of the frames that survive a garbage collection. */
async function indexesAlive(refs: readonly WeakRef<Frame>[]): Promise<number[]> {
  await collectGarbage()
  return refs.flatMap(ref => ref.deref()?.header.index ?? [])
}

test('frees a forgotten frame at once, although most of its tail stays', async () => {
  const tail = new TailCache(0, STOPPED_CLOCK).newTail()
  const { refs, first } = appendWeakly(tail, 10)
  tail.forgetUpTo(first + 3)
  expect(tail.first).toBe(first + 4)
  expect(await indexesAlive(refs)).toEqual([4, 5, 6, 7, 8, 9].map(at => first + at))
  expect(tail.slice(first + 4, first + 10, 1e9)).toHaveLength(6)
})

test('the frames in memory use as much as the cache counts, and no more than its limit', async () => {
  const cache = new TailCache(10 * PAYLOAD_BYTES, STOPPED_CLOCK)
  const tail = cache.newTail()
  const { refs, first } = appendWeakly(tail, 16)
  for (let at = 0; at < 16; at++) cache.release(tail, first + at, PAYLOAD_BYTES)
  const alive = await indexesAlive(refs)
  expect(alive.at(0)).toBe(Math.min(tail.first, first + 16))
  expect(cache.bytes).toBeLessThanOrEqual(10 * PAYLOAD_BYTES)
  expect(alive.length * PAYLOAD_BYTES).toBeLessThanOrEqual(cache.bytes)
})

test('under light load it holds the frames of the last minute, and none of a group that has become idle', () => {
  let nowMs = 0
  const cache = new TailCache(Number.POSITIVE_INFINITY, { monotonicMs: () => nowMs })
  const idle = cache.newTail()
  cache.release(idle, appendWeakly(idle, 1).first, PAYLOAD_BYTES)
  const tail = cache.newTail()
  const log = new TestLog(2, testBase())
  const bytesByMinute: number[] = []
  for (let second = 1; second <= 600; second++) {
    nowMs = second * 1_000
    const [frame] = log.append(1, { payload: new Uint8Array(100) })
    tail.append([frame!])
    cache.release(tail, frame!.header.index, frame!.bytes.length)
    expect(frame!.header.index - tail.first).toBe(Math.min(second - 1, 60))
    if (second % 60 === 0) bytesByMinute.push(cache.bytes)
  }
  expect(bytesByMinute.at(-1)).toBe(bytesByMinute[1])
  expect(idle.first).toBe(Number.POSITIVE_INFINITY)
})

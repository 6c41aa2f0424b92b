import type { Frame } from '@millrace/record'
import { collectGarbage } from '@millrace/record/testing'
import { expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { seededRandom, TestLog, testBase } from '../testing/index.ts'
import type { GroupTail } from './group-tail.ts'
import { TailCache } from './tail-cache.ts'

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
  tail.expire(first + 3)
  expect(tail.first).toBe(first + 4)
  expect(await indexesAlive(refs)).toEqual([4, 5, 6, 7, 8, 9].map(at => first + at))
  expect(tail.slice(first + 4, first + 10, 1e9)).toHaveLength(6)
})

function store(cache: TailCache, tail: GroupTail, frames: readonly Frame[]) {
  tail.append(frames)
  cache.release(tail, frames)
}

test('keeps an eighth of its limit by reference, and the rest as bytes', async () => {
  const cache = new TailCache(100 * PAYLOAD_BYTES, STOPPED_CLOCK)
  const tail = cache.newTail()
  const { refs, first } = appendWeakly(tail, 200)
  cache.release(tail, tail.slice(first, first + 200, 1e9)!)
  expect(await indexesAlive(refs)).toHaveLength(11)
  expect(refs.filter((_, at) => tail.slice(first + at, first + 200, 0) !== null)).toHaveLength(97)
})

test('pinned frames move to the ring, outlast it, and leave when they are unpinned', async () => {
  const cache = new TailCache(100 * PAYLOAD_BYTES, STOPPED_CLOCK)
  const tail = cache.newTail()
  const { refs, first } = appendWeakly(tail, 200)
  tail.pinFrom(first)
  cache.release(tail, tail.slice(first, first + 200, 1e9)!)
  expect(await indexesAlive(refs)).toHaveLength(11)
  expect(tail.slice(first, first + 200, 1e9)!.map(({ header }) => header.index - first)).toEqual([...refs.keys()])
  tail.pinFrom(Number.POSITIVE_INFINITY)
  expect(tail.first).toBe(first + 200 - 97)
})

test('returns only the current frames of a group, and they outlast later laps of the ring', () => {
  const random = seededRandom(7)
  const below = (limit: number) => Math.floor(random() * limit)
  const hex = (frames: readonly Frame[]) => frames.map(({ bytes }) => Buffer.from(bytes).toString('hex'))
  const cache = new TailCache(8_000, STOPPED_CLOCK)
  const groups = [0, 1, 2].map(group => ({ group, tail: cache.newTail(), frames: [] as Frame[] }))
  const [found, expected]: [Frame[], Frame[]] = [[], []]
  let searches = 0
  for (let step = 0; step < 2_000; step++) {
    const { group, tail, frames } = groups[below(3)]!
    if (below(20) === 0) frames.splice(-1 - below(4))
    const payload = new Uint8Array(below(100) === 0 ? 9_000 : below(600)).fill(step)
    frames.push(new TestLog(group, frames.length > 0 ? positionAfter(frames.at(-1)!) : testBase()).next({ payload }))
    tail.pinFrom(below(10) === 0 ? Number.POSITIVE_INFINITY : Math.min(tail.pinnedFrom, frames.at(-1)!.header.index))
    store(cache, tail, frames.slice(-1))
    const wanted = frames.slice(-1 - below(12))
    const from = wanted[0]!.header.index
    const slice = tail.slice(from, from + 20, 2_000) ?? []
    found.push(...slice)
    expected.push(...wanted.slice(0, slice.length))
    const match = tail.search({ reached: ({ header }) => header.index >= from, rises: below(2) === 0 })
    if (from >= tail.pinnedFrom) expect(Math.max(tail.first, match.searchedFrom)).toBeLessThanOrEqual(from)
    if (match.searchedFrom > from) continue
    searches++
    found.push(match.frame!)
    expected.push(wanted[0]!)
  }
  expect(searches).toBeGreaterThan(300)
  expect(hex(found)).toEqual(hex(expected))
})

test('under light load it holds the frames of the last minute, and none of a group that has become idle', () => {
  let nowMs = 0
  const cache = new TailCache(Number.POSITIVE_INFINITY, { monotonicMs: () => nowMs })
  const idle = cache.newTail()
  store(cache, idle, new TestLog(1, testBase()).append(1))
  const tail = cache.newTail()
  const log = new TestLog(2, testBase())
  for (let second = 1; second <= 600; second++) {
    nowMs = second * 1_000
    const frame = log.next()
    store(cache, tail, [frame])
    expect(frame.header.index - tail.first).toBe(Math.min(second - 1, 60))
    expect(tail.slice(tail.first - 1, tail.first, 0)).toBeNull()
  }
  expect(idle.first).toBe(Number.POSITIVE_INFINITY)
})

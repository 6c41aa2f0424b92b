import { positionAfter } from '@millrace/log-store'
import { MemoryLogStore } from '@millrace/log-store/memory'
import { TestLog, testBase } from '@millrace/log-store/testing'
import { FrameKind } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import { AbandonmentSearch, encodeLostRange, isGivenUp } from './lost-range.ts'

/** A log whose entries from index 12 on abandon the given ranges. */
async function logAbandoning(...ranges: (readonly [number, number])[]) {
  const store = new MemoryLogStore()
  const log = await store.create(7, { replicaId: 1, base: testBase() })
  const source = new TestLog(7, log.base)
  const frames = source.append(10)
  for (const [first, last] of ranges) {
    const payload = encodeLostRange({ first, last, nextOffset: frames[last - 1]!.header.baseOffset })
    frames.push(source.next({ kind: FrameKind.lostRange, payload }))
  }
  frames.push(...source.append(1))
  await new Promise<void>(done => log.write({ frames, commit: frames.length + 1 }, done))
  const search = new AbandonmentSearch(log)
  return { store, log, frames, search, find: (to: number) => search.find(log.holes[0]!, to) }
}

test.each([
  [4, 8, true],
  [4, 5, true],
  [6, 8, true],
  [3, 8, false],
  [4, 9, false],
])('abandoning entries 4 to 8 covers a hole of %i to %i: %s', async (first, last, isCovered) => {
  const { store, log } = await logAbandoning([4, 8])
  store.damage(7, first, last)
  expect(await isGivenUp(log, log.holes[0]!, 12)).toBe(isCovered)
})

test('several ranges abandon a hole together, and a search resumes the previous one', async () => {
  const { store, log, find } = await logAbandoning([7, 8], [4, 5], [6, 6])
  store.damage(7, 4, 8)
  const read = vi.spyOn(log, 'read')
  expect([await find(12), await find(13), await find(14), await find(15)]).toEqual([undefined, undefined, 14, 14])
  expect(read.mock.calls.map(([from]) => from)).toEqual([9, 13, 14, 14])
})

test.each([
  [4, 5, 12],
  [7, 8, 13],
])('a search for entries 4 to 8 restarts for %i to %i', async (first, last, found) => {
  const { frames, search } = await logAbandoning([4, 5], [7, 8])
  const range = (from: number, to: number) => ({
    before: positionAfter(frames[from - 3]!),
    last: positionAfter(frames[to - 2]!),
  })
  expect([await search.find(range(4, 8), 14), await search.find(range(first, last), 14)]).toEqual([undefined, found])
})

test('a search continues past a second hole', async () => {
  const { store, find } = await logAbandoning([4, 8])
  store.damage(7, 4, 8)
  store.damage(7, 10, 11)
  expect(await find(13)).toBe(12)
})

test('a search finds an abandoning entry that was unreadable during the previous one', async () => {
  const { store, log, frames, find } = await logAbandoning([4, 8])
  store.damage(7, 4, 8)
  // On disk, the search's own read discovers the damage.
  vi.spyOn(log, 'read').mockImplementationOnce((...range) => {
    store.damage(7, 12, 12)
    return log.read(...range)
  })
  expect(await find(13)).toBeUndefined()
  await log.patch([frames[10]!])
  expect(await find(13)).toBe(12)
})

import { MemoryLogStore } from '@millrace/log-store/memory'
import { TestLog, testBase } from '@millrace/log-store/testing'
import { FrameKind } from '@millrace/record'
import { expect, test } from 'vitest'
import { encodeLostRange, findLostRange, isGivenUp } from './lost-range.ts'

test.each([
  [4, 8, true],
  [4, 5, true],
  [6, 8, true],
  [3, 8, false],
  [4, 9, false],
])('abandoning entries 4 to 8 covers a hole of %i to %i: %s', async (first, last, isCovered) => {
  const store = new MemoryLogStore()
  const log = await store.create(7, { replicaId: 1, base: testBase() })
  const source = new TestLog(7, log.base)
  const frames = source.append(10)
  const payload = encodeLostRange({ first: 4, last: 8, nextOffset: frames[7]!.header.baseOffset })
  frames.push(source.next({ kind: FrameKind.lostRange, payload }))
  await new Promise<void>(done => log.write({ frames, commit: 12 }, done))
  store.damage(7, first, last)
  expect(await findLostRange(log, log.holes[0]!, last + 1, 12)).toBe(isCovered ? frames.at(-1) : undefined)
  expect(await isGivenUp(log, log.holes[0]!, 12)).toBe(isCovered)
})

test('a hole counts as abandoned once several ranges cover it together', async () => {
  const store = new MemoryLogStore()
  const log = await store.create(7, { replicaId: 1, base: testBase() })
  const source = new TestLog(7, log.base)
  const abandon = (first: number, last: number) =>
    source.next({ kind: FrameKind.lostRange, payload: encodeLostRange({ first, last, nextOffset: 0 }) })
  await new Promise<void>(done =>
    log.write({ frames: [...source.append(10), abandon(4, 5), abandon(6, 8)], commit: 13 }, done),
  )
  store.damage(7, 4, 8)
  expect([await isGivenUp(log, log.holes[0]!, 12), await isGivenUp(log, log.holes[0]!, 13)]).toEqual([false, true])
})

import { nextTurn } from '@millrace/record/real-timers'
import { expect, test } from 'vitest'
import { CatalogueCatchUp } from './catalogue-catch-up.ts'

function setUp() {
  const reads: PromiseWithResolvers<void>[] = []
  const timers: (() => void)[] = []
  const messages: string[] = []
  const clock = {
    nowMs: 0,
    monotonicMs: () => clock.nowMs,
    setTimer: (_ms: number, run: () => void) => {
      timers.push(run)
      return { cancel: () => void timers.pop() }
    },
  }
  const read = (): Promise<void> => reads[reads.push(Promise.withResolvers()) - 1]!.promise
  const catchUp = new CatalogueCatchUp(clock, read, ({ message }) => messages.push(message))
  return { catchUp, reads, timers, messages, clock }
}

test('a read that began before a waiter came does not count for it, and later waiters share one read', async () => {
  const { catchUp, reads } = setUp()
  const done: string[] = []
  for (const name of ['a', 'b', 'c']) catchUp.whenCurrent(() => done.push(name))
  reads[0]!.resolve()
  await nextTurn()
  expect(done).toEqual(['a'])
  reads[1]!.resolve()
  await nextTurn()
  expect([done, reads.length]).toEqual([['a', 'b', 'c'], 2])
})

test('while the catalogue has no leader, one read and one timer are open at a time, and one warning is logged', async () => {
  const { catchUp, reads, timers, messages, clock } = setUp()
  let done = 0
  for (let waiter = 0; waiter < 30; waiter++) catchUp.whenCurrent(() => done++)
  reads.pop()!.reject(new Error('no leader'))
  await nextTurn()
  for (let second = 0; second < 30; second++) {
    clock.nowMs += 1_000
    reads.pop()!.reject(new Error('no leader'))
    await nextTurn()
    timers.pop()!()
    await nextTurn()
    expect([reads.length, timers.length, done]).toEqual([1, 0, 0])
  }
  expect(messages).toEqual([expect.stringMatching(/cannot catch up with the catalogue.*no leader/)])
  reads.pop()!.resolve()
  await nextTurn()
  expect(done).toBe(30)
})

test('a waiter that comes after a failed read does not wait for the timer', async () => {
  const { catchUp, reads, timers } = setUp()
  let done = 0
  catchUp.whenCurrent(() => done++)
  reads.pop()!.reject(new Error('no leader'))
  await nextTurn()
  expect([reads.length, timers.length]).toEqual([0, 1])
  catchUp.whenCurrent(() => done++)
  await nextTurn()
  reads.pop()!.resolve()
  await nextTurn()
  expect([done, timers.length]).toEqual([2, 0])
})

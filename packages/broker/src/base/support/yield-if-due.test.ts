import { nextTurn, performance } from '@millrace/record/real-timers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { yieldIfDue } from './yield-if-due.ts'

test('many long calls share the time of each turn, and all of them end', async () => {
  let nowMs = performance.now()
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  let steps = 0
  const work = async () => {
    for (let i = 0; i < 50; i++) {
      await yieldIfDue()
      nowMs++
      steps++
    }
  }
  const all = Promise.all([work(), work(), work(), work()])
  let mostInATurn = 0
  for (let before = 0; before < 200; before = steps) {
    await nextTurn()
    mostInATurn = Math.max(mostInATurn, steps - before)
  }
  await all
  expect(mostInATurn).toBeLessThanOrEqual(24)
})

test('short work that had to wait does not take a turn each', async () => {
  await nextTurn()
  let nowMs = performance.now()
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  void yieldIfDue()
  nowMs += 100
  let done = 0
  for (let i = 0; i < 100; i++) void yieldIfDue()?.then(() => done++)
  await nextTurn()
  await nextTurn()
  expect(done).toBe(100)
})

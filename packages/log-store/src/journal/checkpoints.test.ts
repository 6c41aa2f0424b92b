import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { FlushScheduler } from '../resources/flush-scheduler.ts'
import { checkpointAll } from './checkpoints.ts'

test.each([
  { allowed: 1_000, most: 2 },
  { allowed: 30, most: 32 },
])('1,000 checkpoints that are due in $allowed turns run $most at a time', async ({ allowed, most }) => {
  const scheduler = new FlushScheduler(2, () => 0)
  const writes: (() => void)[] = []
  const checkpoint = () =>
    new Promise<void>(done => {
      scheduler.request({ dirty: false, flush: () => new Promise<void>(resolve => writes.push(resolve)).then(done) })
    })
  const byTurn: number[] = []
  const all = checkpointAll(Array(1_000).fill({ checkpoint }), scheduler, () => byTurn.length / allowed)
  for (await nextTurn(); writes.length > 0; await nextTurn()) {
    byTurn.push(writes.length)
    for (const finish of writes.splice(0)) finish()
  }
  await all
  expect(Math.max(...byTurn)).toBe(most)
  expect(byTurn.reduce((sum, count) => sum + count)).toBe(1_000)
  expect(scheduler.extraSlots).toBe(0)
})

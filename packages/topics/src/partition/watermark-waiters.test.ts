import { nextTurn } from '@millrace/record/real-timers'
import { expect, test } from 'vitest'
import { WatermarkWaiters } from './watermark-waiters.ts'

test('a reader that waits again after all were woken is woken by records only', async () => {
  const waiters = new WatermarkWaiters()
  let wakes = 0
  waiters.add(5, () => {
    wakes++
    waiters.add(5, () => wakes++)
  })
  waiters.wakeAll()
  await nextTurn()
  expect(wakes).toBe(1)
  waiters.advance(6)
  await nextTurn()
  expect(wakes).toBe(2)
})

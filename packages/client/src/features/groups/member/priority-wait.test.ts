import { expect, test } from 'vitest'
import { PriorityWait } from './priority-wait.ts'

test('places are kept free for twice the time that records take to come, and once for each promise', () => {
  const wait = new PriorityWait()
  let nowMs = 1_000
  for (let i = 0; i < 30; i++) {
    wait.begin(nowMs)
    nowMs += 10
    wait.recordsArrived(nowMs)
    expect(wait.isActive(nowMs)).toBe(false)
  }
  expect(wait.limitMs).toBeCloseTo(20, 0)
  expect(wait.begin(nowMs)).toBe(true)
  expect([wait.isActive(nowMs + 15), wait.isActive(nowMs + 25)]).toEqual([true, false])
  // Others have got the records: what free places did not get does not keep them free again.
  expect(wait.begin(nowMs + 25)).toBe(false)
  expect(wait.isActive(nowMs + 25)).toBe(false)
  wait.end()
  expect(wait.begin(nowMs + 25)).toBe(true)
})

test('records that come long after they were expected say little about the next ones', () => {
  const wait = new PriorityWait()
  wait.begin(0)
  wait.recordsArrived(3_600_000)
  expect(wait.limitMs).toBeLessThan(300)
})

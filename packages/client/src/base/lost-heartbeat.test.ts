/** At the edge, the timers of a request end with it, and the module stays for the next one. */
import { expect, test, vi } from 'vitest'
import { timeLimit } from './running-clock.ts'

vi.hoisted(() => vi.useFakeTimers())

test('a time limit is kept when the heartbeat has ended with an earlier request', () => {
  timeLimit(3_000, () => {}).cancel()
  vi.clearAllTimers()
  const reached = vi.fn<() => void>()
  timeLimit(10_000, reached)
  vi.advanceTimersByTime(9_900)
  expect(reached).not.toHaveBeenCalled()
  vi.advanceTimersByTime(200)
  expect(reached).toHaveBeenCalledOnce()
})

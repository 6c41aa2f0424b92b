import { getEventListeners } from 'node:events'
import { MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import { expect, test, vi } from 'vitest'
import { cutoffsOf, inTime } from './in-time.ts'

const NEVER = new Promise<never>(() => {})
const stopped = (): MillraceError => new MillraceError('SHUTTING_DOWN', 'stopped')

test('a call ends with an unknown outcome when its time is over', async () => {
  const call = { deadline: performance.now(), signal: new AbortController().signal }
  await expect(inTime(NEVER, cutoffsOf(call))).rejects.toMatchObject({ code: 'APPEND_TIMEOUT', outcome: 'unknown' })
  expect(getEventListeners(call.signal, 'abort')).toEqual([])
})

test('a call ends with an unknown outcome when its caller leaves, or has left', async () => {
  const caller = new AbortController()
  const cutoffs = cutoffsOf({ deadline: performance.now() + 60_000, signal: caller.signal })
  const waiting = inTime(NEVER, cutoffs)
  caller.abort()
  await expect(waiting).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'unknown' })
  await expect(inTime(NEVER, cutoffs)).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'unknown' })
})

test('no cutoff fires after the work has ended', async () => {
  const error = vi.fn(stopped)
  const caller = new AbortController()
  const cutoffs = [
    { deadline: 0, error },
    { signal: caller.signal, error },
  ]
  expect(await inTime(Promise.resolve(7), cutoffs)).toBe(7)
  caller.abort()
  // Timers fire in order, so a remaining one would have fired before this one.
  await sleep(5)
  expect(error).not.toHaveBeenCalled()
})

import { type AddressInfo, createServer, connect as dial, type Socket } from 'node:net'
import { expect, test, vi } from 'vitest'
import { runningMs, timeLimit } from './running-clock.ts'

/** Nothing else runs meanwhile. */
function compute(ms: number): void {
  for (const end = performance.now() + ms; performance.now() < end; );
}

test('what has arrived is read before a limit is reached', async () => {
  const server = createServer()
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const accepted = new Promise<Socket>(resolve => server.once('connection', resolve))
  const near = dial((server.address() as AddressInfo).port, '127.0.0.1')
  const far = await accepted
  const events: string[] = []
  near.on('data', () => events.push('answer'))
  await new Promise<void>(resolve => {
    timeLimit(20, () => {
      events.push('limit')
      resolve()
    })
    // The kernel has it at once; the program reads it when it has time.
    far.write('x')
    compute(100)
  })
  expect(events).toEqual(['answer', 'limit'])
  near.destroy()
  server.close()
})

test('a long pause of the program hardly counts', { tags: ['slow'] }, async () => {
  const limit = timeLimit(60_000, () => {})
  const before = runningMs()
  compute(1_600)
  expect(runningMs() - before).toBeLessThan(1_100)
  limit.cancel()
})

test('a limit that is cancelled is not reached, and one that is far away is not reached at once', async () => {
  const reached = vi.fn<() => void>()
  timeLimit(1, reached).cancel()
  timeLimit(Number.MIN_VALUE, reached).cancel()
  const far = timeLimit(Number.POSITIVE_INFINITY, reached)
  await new Promise<void>(resolve => {
    timeLimit(20, resolve)
  })
  expect(reached).not.toHaveBeenCalled()
  far.cancel()
})

test('faked timers do not stop the clock', async () => {
  vi.useFakeTimers()
  try {
    await new Promise<void>(resolve => {
      timeLimit(5, resolve)
    })
  } finally {
    vi.useRealTimers()
  }
})

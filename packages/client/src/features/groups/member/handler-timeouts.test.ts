import { expect, test, vi } from 'vitest'

/** What the clock of time limits says, and the limits that are open. */
let nowMs = 0
let open: { readonly ms: number; readonly reached: () => void; isCancelled?: boolean }[] = []
vi.mock('../../../base/running-clock.ts', () => ({
  runningMs: () => nowMs,
  timeLimit: (ms: number, reached: () => void) => {
    const limit: (typeof open)[number] = { ms, reached }
    open.push(limit)
    return {
      cancel: () => {
        limit.isCancelled = true
      },
    }
  },
}))
const { HandlerTimeouts } = await import('./handler-timeouts.ts')

/** Ends the only open limit at its time. */
function pass(): void {
  expect(open).toHaveLength(1)
  const [{ ms, reached }] = open as [(typeof open)[number]]
  open = []
  nowMs += ms
  reached()
}

test('one timer serves all handlers, and each is told at its own time, unless it has ended', () => {
  open = []
  const late: string[] = []
  const limit = new HandlerTimeouts<string>(100, handler => {
    late.push(handler)
    if (handler === 'a') limit.end('b')
    limit.begin(`after ${handler}`)
  })
  limit.begin('a')
  limit.begin('b')
  nowMs += 10
  limit.begin('quick')
  limit.end('quick')
  nowMs += 10
  limit.begin('c')
  nowMs -= 20
  pass()
  expect(late).toEqual(['a'])
  pass()
  expect(late).toEqual(['a', 'c'])
  limit.close()
  expect(open).toMatchObject([{ ms: 80, isCancelled: true }])
})

test('without a limit there is no timer', () => {
  open = []
  new HandlerTimeouts(Number.POSITIVE_INFINITY, () => expect.unreachable()).begin('a')
  expect(open).toEqual([])
})

import { seededRandom } from '@millrace/log-store/testing'
import { expect, test, vi } from 'vitest'
import type { GroupChange, HandOutEnd } from '../state/consumer-change.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import { Dispatcher } from './dispatcher.ts'
import { Holdings } from './holdings.ts'
import { RunShortcut } from './run-shortcut.ts'

const RECORDS = 5_000
const OUTCOMES = ['retry', 'parked', 'returned', 'died'] as const

/** The hand-outs of three members, which end slices of them in every way, below a limit on open records that changes. */
function handOuts(seed: number): unknown[] {
  const random = seededRandom(seed)
  const below = (limit: number): number => Math.floor(random() * limit)
  const locks = Array.from({ length: RECORDS }, (_, offset) => (offset % 700 > 650 ? 1 + (offset % 5) : NO_LOCK))
  const state = ConsumerGroupState.startingAt(0)
  let dispatcher = new Dispatcher(state, 0, 0)
  let fence = 0
  const apply = (timeMs: number, change: Partial<GroupChange>): void => {
    const at = { index: 1, timeMs, logStartOffset: 0, nextOffset: RECORDS }
    const { ended, cancelled } = state.apply({ group: 1, epoch: 0, ...change }, at, () => ++fence)
    dispatcher.ended(ended)
    dispatcher.blockers.dropRetries(cancelled)
  }
  const drawEnd = (of: number, all: readonly number[]): HandOutEnd => {
    const offsets = all.slice(random() < 0.7 ? 0 : below(all.length)).slice(0, 1 + below(60))
    if (random() < 0.85) return { fence: of, offsets, outcome: 'done' }
    return { fence: of, offsets: offsets.slice(0, 2), outcome: OUTCOMES[below(4)]!, waitMs: below(300) }
  }
  const seen: unknown[] = []
  for (let nowMs = 0; nowMs < 15_000; nowMs += 100) {
    if (random() < 0.03) dispatcher = new Dispatcher(state, nowMs, nowMs)
    dispatcher.openMax = 50 + below(300)
    dispatcher.advance(nowMs, 'key', { keyRatePerSecond: nowMs % 5_000 < 500 ? 50 : 0 })
    const members = [1, 2, 3].map(member => ({
      member,
      leaseMs: member === 3 ? 1_000 : 0,
      room: 1 + below(60),
      handlers: 4,
    }))
    const { scan } = dispatcher
    while (dispatcher.needsRecords(200, { connected: () => [] }) && scan.position < RECORDS)
      scan.add(locks.slice(scan.position, scan.position + 50))
    const starts = dispatcher.plan(members, new Set(), 3, 1 + below(200))
    seen.push(starts, dispatcher.roomForNew, dispatcher.hasReady)
    apply(nowMs, { starts })
    apply(nowMs, {
      ends: Array.from(state.handOuts.values(), handOut => drawEnd(handOut.fence, handOut.records.offsets())),
    })
    if (random() < 0.1) apply(nowMs, { cancels: [state.cursor + below(200)] })
  }
  expect(state.stoppedAt).toBe(0)
  return seen
}

test.each([1, 2, 3, 4])('the shortcut decides as the rules do, seed %d', seed => {
  using added = vi.spyOn(Holdings.prototype, 'addRun')
  using deleted = vi.spyOn(Holdings.prototype, 'deleteRun')
  const withShortcut = handOuts(seed)
  expect(Math.min(added.mock.calls.length, deleted.mock.calls.length)).toBeGreaterThan(20)

  added.mockClear()
  using _never = vi.spyOn(RunShortcut.prototype, 'applies', 'get').mockReturnValue(false)
  expect(withShortcut).toEqual(handOuts(seed))
  expect(added).not.toHaveBeenCalled()
})

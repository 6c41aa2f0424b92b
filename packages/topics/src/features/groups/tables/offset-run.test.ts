import { seededRandom } from '@millrace/log-store/testing'
import { isAscending } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import { MEMBER, OneMemberGroup } from '../../../testing/one-member-group.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { HandOutRecords } from '../state/hand-out-records.ts'
import { isRun } from './offset-run.ts'

vi.mock('./offset-run.ts', { spy: true })
vi.mock('../../../../../record/src/base/sorted-lists.ts', { spy: true })

test('a run has consecutive ascending offsets', () => {
  const lists = [[7], [7, 8, 9], [], [7, 9], [7, 9, 9], [7, 9, 8, 10]]
  expect(lists.map(offsets => isRun(offsets))).toEqual([true, true, false, false, false, false])
})

/** Everything that a member sees and a replica stores, while the member settles random slices of its hand-outs. */
function history(seed: number): unknown[] {
  const random = seededRandom(seed)
  const below = (limit: number): number => Math.floor(random() * limit)
  // Every other seed has a stretch of records with keys.
  const keys = Array.from({ length: 4_000 }, (_, offset) => (seed % 2 === 0 && offset % 1_500 > 1_400 ? offset % 5 : 0))
  const group = new OneMemberGroup({ order: 'key' }, keys)
  // Slices may overlap, so some records are settled twice, and with different outcomes.
  const settleSlices = (fence: number, all: readonly number[]): void => {
    for (let slices = below(3); slices > 0; slices--) {
      const from = random() < 0.7 ? 0 : below(all.length)
      const offsets = all.slice(from, from + 1 + below(100))
      const outcome = random() < 0.9 ? 'done' : (['failed', 'parked', 'returned'] as const)[below(3)]!
      group.leader.begun(MEMBER, fence, offsets)
      group.leader.settlements.settle(MEMBER, [
        { fence, offsets: outcome === 'done' ? offsets : offsets.slice(0, 3), outcome },
      ])
    }
  }
  const seen: unknown[] = []
  for (let step = 0; step < 100; step++) {
    const taken = group.take(below(120), below(400))
    for (const { fence, records } of group.state.handOuts.values()) settleSlices(fence, records.offsets())
    if (random() < 0.03) group.elect()
    if (step % 20 === 15) group.alter({ keyRatePerSecond: step % 40 === 15 ? 50 : 0 })
    if (random() < 0.05) group.leader.exclusive.cancel({ offset: group.state.cursor + below(50), isCancelled: false })
    const { handOuts, ...stored } = group.state.snapshot()
    const held = handOuts.map(({ records }) => records.offsets())
    const begun = held.flat().filter(offset => group.leader.dispatcher.held.hasBegun(offset))
    seen.push(JSON.stringify([taken, group.answers(), stored, held, begun, group.leader.dispatcher.roomForNew]))
  }
  return seen
}

test.each([1, 2, 3, 4])('processing runs as ranges equals processing each record, seed %d', seed => {
  using deleteRun = vi.spyOn(HandOutRecords.prototype, 'deleteRun')
  const withRanges = history(seed)
  expect(deleteRun.mock.calls.length).toBeGreaterThan(10)

  deleteRun.mockClear()
  using _noRuns = vi.mocked(isRun).mockReturnValue(false)
  using _noLists = vi.mocked(isAscending).mockReturnValue(false)
  using _noFreeRanges = vi.spyOn(ConsumerGroupState.prototype, 'areFree').mockReturnValue(false)
  expect(withRanges).toEqual(history(seed))
  expect(deleteRun).not.toHaveBeenCalled()
})

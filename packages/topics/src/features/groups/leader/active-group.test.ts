import { expect, test, vi } from 'vitest'
import { GroupLeader } from '../changes/group-leader.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { HandOutRecords } from '../state/hand-out-records.ts'
import { ActiveGroup } from './active-group.ts'

const SETTINGS = { attemptsMax: 10, backoffMinMs: 1_000, backoffMaxMs: 1_000, deathsMax: 3, isPaused: false }

test('the extension of a lease is not confirmed by an entry that only holds a cancellation', async () => {
  const deadline = { timeMs: 60_000, isFinal: false }
  const state = new ConsumerGroupState({
    ...ConsumerGroupState.startingAt(0).snapshot(),
    handOuts: [{ fence: 1, member: 7, leaseMs: 60_000, records: new HandOutRecords([0], [0]), deadline }],
  })
  const settings = () => ({ ...SETTINGS, storesDeadlines: true })
  const leader = new GroupLeader({ group: 1, state, settings, random: () => 0, timeMs: 0 })
  const group = new ActiveGroup({ ...SETTINGS, id: 1, topicId: 1, name: 'billing', order: 'key', start: [] })
  group.start(leader)
  const commitNext = async (): Promise<void> => {
    const change = leader.nextChange()!
    group.proposed()
    const at = { index: 1, timeMs: 30_000, logStartOffset: 0, nextOffset: 2 }
    const effect = state.apply(change, at, () => 2)
    group.applied(change, effect)
    await Promise.resolve()
  }

  const confirmed = vi.fn()
  void group.change(() => leader.settlements.settleTaken({ fence: 1, offset: 0 })).then(confirmed)
  leader.exclusive.cancel({ offset: 1, isCancelled: false })
  await commitNext()
  expect(confirmed).not.toHaveBeenCalled()
  await commitNext()
  expect(confirmed).toHaveBeenCalled()
  expect(state.handOuts.get(1)?.deadline?.timeMs).toBe(90_000)
})

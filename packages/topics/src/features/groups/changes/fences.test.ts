/** A member handles the records of a key in offset order, so their fences must rise with their offsets. */
import { expect, test } from 'vitest'
import { OneMemberGroup } from '../../../testing/one-member-group.ts'

const KEY = 1

/** A group whose member has parked record 0, and holds the next two of five records of one key. */
function groupWithParkedRecord(): OneMemberGroup {
  const group = new OneMemberGroup({ order: 'key', mayPostpone: true }, [KEY, KEY, KEY, KEY, KEY])
  group.take(3)
  group.settle([0], 'parked')
  group.take(0)
  return group
}

test.each(['the same leader', 'a new leader'])('%s hands out a retried record after the held ones of its key', who => {
  const group = groupWithParkedRecord()
  group.leader.release({ offsets: [0], drop: false })
  group.take(0)
  if (who === 'a new leader') group.elect()
  expect(group.take()).toEqual([])
  group.settle([1])
  expect(group.take()).toEqual([])
  group.settle([2])
  expect(group.take()).toEqual([0, 3, 4])
})

test.each(['failed', 'returned'] as const)(
  'a record that is %s with a delay and retried now gets one fence with the rest',
  outcome => {
    const group = groupWithParkedRecord()
    group.settle([1], outcome, { delayMs: 60_000 })
    expect(group.take()).toEqual([])
    group.leader.release({ offsets: [1], drop: false, waiting: true })
    expect(group.take()).toEqual([1, 2, 3, 4])
    expect(group.state.handOuts.size).toBe(1)
  },
)

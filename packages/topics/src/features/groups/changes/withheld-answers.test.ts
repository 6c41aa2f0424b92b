import { expect, test } from 'vitest'
import { OneMemberGroup } from '../../../testing/one-member-group.ts'
import { STREAM_WAIT_MS } from './withheld-answers.ts'

/** The member holds `room` records of one key, and has acknowledged the first one with results for two partitions. */
function acknowledged(room: number, settings: Partial<OneMemberGroup['settings']> = { order: 'key' }): OneMemberGroup {
  const group = new OneMemberGroup(settings, [1, 1, 1])
  group.take(room)
  group.acknowledge(0, [0, 1])
  group.take(0)
  return group
}

const EVENTS = {
  nothing: () => undefined,
  'an election': (group: OneMemberGroup) => group.elect(),
  'a seek': (group: OneMemberGroup) => group.leader.exclusive.seek(0),
}

test.for(Object.entries(EVENTS))('a key waits for all targets of its last job, after %s', ([name, happen]) => {
  for (const settings of [{ order: 'key' }, { order: 'none', keyConcurrency: 1 }] as const) {
    const group = acknowledged(1, settings)
    expect(group.answers()).toEqual(['0 settled'])
    happen(group)
    group.arrive(0)
    expect(group.take()).toEqual([])
    group.arrive(1)
    expect(group.take(1)).toEqual([name === 'a seek' ? 0 : 1])
  }
})

test.for([false, true])('a member with further records is answered at the arrival (new leader: %s)', isNew => {
  const group = acknowledged(3)
  if (isNew) {
    group.elect()
    group.acknowledge(0)
  }
  expect([group.answers(), group.leader.isUnanswered({ fence: 1, offset: 0 })]).toEqual([[], true])
  group.arrive(0)
  group.arrive(1)
  group.take()
  expect([group.answers(), group.state.handedOut]).toEqual([['0 settled'], 2])
})

test('with a dead target the member loses its further records, and is then answered', () => {
  const group = acknowledged(3)
  expect(group.take(3, STREAM_WAIT_MS)).toEqual([])
  expect(group.answers()).toEqual(['1,2 taken', '0 settled'])
  expect(group.leader.dispatcher.reports.progressOf(1).hasBegun).toBe(true)
})

test('a member cannot begin records that are being taken back, although the results have arrived', () => {
  const group = acknowledged(3)
  group.leader.tick(STREAM_WAIT_MS)
  group.arrive(0)
  group.arrive(1)
  expect(group.take(3, STREAM_WAIT_MS)).toEqual([1, 2])
  expect(group.answers()).toEqual(['1,2 taken', '0 settled'])
})

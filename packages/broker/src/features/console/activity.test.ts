import { expect, test } from 'vitest'
import { Activity, actOf } from './activity.ts'

function watched(reachable: readonly number[], leads: number): Parameters<Activity['watch']>[0] {
  const replica = (i: number) => ({ topic: 'orders', partition: i, handle: { leading: i < leads } })
  return {
    nodeId: 1,
    members: { nodes: () => [1, 2, 3].map(node => ({ node, removed: false })) },
    isConnected: (node: number) => reachable.includes(node),
    topics: { replicas: () => [0, 1, 2, 3].map(replica) },
  } as never
}

test('nodes that go and come back, and the leaders that move with them', () => {
  const activity = new Activity()
  // A start: nobody is connected yet, and nothing is news.
  activity.watch(watched([], 0))
  activity.watch(watched([2, 3], 0))
  activity.watch(watched([2, 3], 2))
  activity.watch(watched([2], 4))
  activity.watch(watched([2, 3], 4))
  activity.watch(watched([2, 3], 2))
  expect(activity.list.map(({ message }) => message)).toEqual([
    'node 3 cannot be reached any more',
    'this node leads 4 partitions, and led 2',
    'node 3 can be reached again',
    'this node leads 2 partitions, and led 4',
  ])
})

test.each([
  ['pause group', 'AlterGroup', { settings: { paused: true } }],
  ['resume group', 'AlterGroup', { settings: { paused: false } }],
  ['alter group', 'AlterGroup', { settings: {} }],
  ['drop parked records of', 'ReleaseMatching', { drop: true }],
  ['retry parked records of', 'ReleaseParked', { drop: false }],
  ['drain', 'DrainNode', { undo: false }],
  ['undo the drain of', 'DrainNode', { undo: true }],
])('opposites are told apart: %s', (words, method, request) => {
  expect(actOf(method, request)).toBe(words)
})

test('the oldest go when there are many', () => {
  const activity = new Activity()
  for (let i = 0; i < 1_010; i++) activity.add({ code: 'CALL', message: `call ${i}` })
  expect([activity.list.length, activity.list[0]!.message]).toEqual([1_000, 'call 10'])
})

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { TopicInfo } from '../base/topic-config.ts'
import { TOPIC_DEFAULTS } from '../base/topic-config.ts'
import { balancePlan, movedGroups } from './balance-plan.ts'

/** @param places the nodes of each partition, the preferred leader first */
function topic(places: readonly (readonly number[])[]): TopicInfo {
  const partitions = places.map((nodes, partition) => {
    return { partition, group: partition + 1, replicas: nodes.map((node, at) => ({ replica: at + 1, node })) }
  })
  return { name: 'orders', id: 1, config: { ...TOPIC_DEFAULTS, partitions: places.length }, partitions }
}

function counts(places: readonly (readonly number[])[], nodes: readonly number[]): readonly number[] {
  return nodes.map(node => places.filter(place => place.includes(node)).length)
}

test('a new node gets its share, and no more than that moves', () => {
  const places = Array.from({ length: 12 }, (_, at) => [1, 2, 3].map(node => ((node + at) % 3) + 1))
  const topics = [topic(places)]
  const moves = balancePlan(topics, [1, 2, 3, 4])
  expect(moves).toHaveLength(9)
  const after = movedGroups(topics, moves).map(({ nodes }) => nodes)
  expect(after.every(nodes => nodes.includes(4))).toBe(true)
  // It leads some of them.
  expect(after.filter(([first]) => first === 4).length).toBeGreaterThan(0)
  expect(balancePlan(topics, [1, 2, 3])).toEqual([])
})

test('replicas of one rack are taken apart, and none come together', () => {
  const rackOf = (node: number): string => (node <= 2 ? 'a' : node <= 4 ? 'b' : 'c')
  const topics = [
    topic([
      [1, 2],
      [1, 2],
      [1, 3],
      [1, 4],
      [1, 5],
    ]),
  ]
  const after = movedGroups(topics, balancePlan(topics, [1, 2, 3, 4, 5], rackOf))
  expect(after.length).toBeGreaterThan(1)
  for (const { nodes } of after) expect(new Set(nodes.map(rackOf)).size).toBe(2)
})

test('whatever is where: every node has about as much, and no node has a partition twice', async () => {
  const nodes = [1, 2, 3, 4, 5]
  const place = fc.uniqueArray(fc.constantFrom(...nodes), { minLength: 1, maxLength: 3 })
  await fc.assert(
    fc.property(fc.array(place, { minLength: 1, maxLength: 40 }), places => {
      const topics = [topic(places)]
      const moved = new Map(movedGroups(topics, balancePlan(topics, nodes)).map(group => [group.group, group.nodes]))
      const after = places.map((before, at) => moved.get(at + 1) ?? before)
      for (const [at, { length }] of places.entries()) expect(new Set(after[at]).size).toBe(length)
      const load = counts(after, nodes)
      expect(Math.max(...load) - Math.min(...load)).toBeLessThanOrEqual(1)
    }),
  )
})

test('a node that is down or full gets no replicas, and a full one can lose some', () => {
  const topics = [topic(Array.from({ length: 6 }, () => [1]))]
  const moves = balancePlan(topics, [1, 2, 3, 4], undefined, { full: [1, 2], down: [3] })
  expect(moves.map(({ from, to }) => `${from}>${to}`)).toEqual(['1>4', '1>4', '1>4'])
})

test('replicas that had to share a rack are all taken apart, once the other racks run', () => {
  const rackOf = (node: number): string => 'aaabc'[node - 1]!
  const topics = [topic([[1, 2, 3]])]
  const after = (down: readonly number[]) =>
    movedGroups(topics, balancePlan(topics, [1, 2, 3, 4, 5], rackOf, { full: [], down }))[0]?.nodes
  expect([after([4, 5]), after([])]).toEqual([undefined, [1, 4, 5]])
})

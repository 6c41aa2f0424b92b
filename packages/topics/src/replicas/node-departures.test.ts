import { expect, test } from 'vitest'
import { NodeDepartures } from './node-departures.ts'

const PLACE = { node: 1, replica: 1 }

/** @param groups the nodes of each Raft group; undefined while it has no leader */
function departuresOf(groups: Map<number, number[] | undefined>) {
  let nowMs = 0
  let lookups = 0
  const departures = new NodeDepartures({
    clock: { monotonicMs: () => nowMs },
    groups: () => [...groups.keys()],
    groupMembers: async () => {
      lookups++
      const led = [...groups].filter(([, nodes]) => nodes !== undefined)
      return new Map(
        led.map(([group, nodes]) => [group, { nodes: new Set(nodes), replicas: new Set(nodes), highest: 9 }]),
      )
    },
  })
  const isKept = async (place = PLACE) => {
    nowMs += 1_000
    departures.mayHavePartitions(place)
    departures.mayHavePartitions(place)
    await new Promise(setImmediate)
    return departures.mayHavePartitions(place)
  }
  return { isKept, lookups: () => lookups }
}

test('a node stays until the leader of each partition has confirmed that it is no member', async () => {
  const groups = new Map([
    [1, [1, 2]],
    [2, undefined],
  ])
  const { isKept, lookups } = departuresOf(groups)
  expect(await isKept()).toBe(true)
  groups.set(1, [2])
  expect(await isKept()).toBe(true)
  groups.set(2, [1])
  expect(await isKept()).toBe(true)
  groups.set(1, undefined).set(2, [3])
  expect([await isKept(), await isKept(), lookups()]).toEqual([false, false, 4])
})

test('deleted partitions and later ones do not keep a node', async () => {
  const groups = new Map([[1, undefined]])
  const { isKept } = departuresOf(groups)
  expect(await isKept()).toBe(true)
  groups.set(2, undefined).delete(1)
  expect(await isKept()).toBe(false)
})

test('a second removal of the same node is checked again', async () => {
  const groups = new Map([[1, [2]]])
  const { isKept } = departuresOf(groups)
  expect(await isKept()).toBe(false)
  groups.set(1, [1])
  expect(await isKept({ node: 1, replica: 4 })).toBe(true)
})

import { partitionOf } from '@millrace/record'
import { expect, test } from 'vitest'
import { PartitionHistory } from './partition-history.ts'

const GROWTHS = [
  { partitions: 3, timestamp: 1_000 },
  { partitions: 5, timestamp: 9_000 },
]
const places = new PartitionHistory(8, GROWTHS, 100)
const KEYS = Array.from({ length: 500 }, (_, i) => i * 8_589_934)
const pathOf = (key: number): number[] => [3, 5, 8].map(count => partitionOf(key, count))

test('a key has been in a partition for each number of partitions that there was', () => {
  for (const key of KEYS) {
    const path = pathOf(key)
    for (const partition of [0, 1, 2, 3, 4, 5, 6, 7]) {
      const others = path.includes(partition) ? new Set(path.filter(other => other !== partition)) : new Set()
      expect(new Set(places.others(key, partition))).toEqual(others)
      expect(places.isShared(key, partition, new Set())).toBe(others.size > 0)
      expect(places.isShared(key, partition, others as Set<number>)).toBe(false)
      expect(places.hasLeft(key, partition)).toBe(others.size > 0 && path[2] !== partition)
    }
  }
})

test('programs append to a former partition for a while', () => {
  const key = KEYS.find(other => new Set(pathOf(other)).size === 3)!
  const [first, second, last] = pathOf(key)
  const ends = [first!, second!, last!].map(partition => places.usedUntilMs(key, partition))
  expect(ends).toEqual([1_100, 9_100, Number.POSITIVE_INFINITY])
})

test('the relatives of a partition are those where its keys have been, or will be', () => {
  const found = new Map([0, 1, 2, 3, 4, 5, 6, 7].map(partition => [partition, new Set<number>()]))
  for (const key of KEYS) {
    const path = pathOf(key)
    for (const partition of path) for (const other of path) if (other !== partition) found.get(partition)!.add(other)
  }
  for (const [partition, relatives] of found) expect(new Set(places.relatives(partition))).toEqual(relatives)
})

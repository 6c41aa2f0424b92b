import { CONSUMER_LIMITS } from '@millrace/topics/consumers'
import { expect, test } from 'vitest'
import { World } from './cluster/world.ts'
import { drawPlan } from './plan.ts'
import { simulatePartitions } from './simulate-partitions.ts'

function lowersWindowTwice(seed: number): boolean {
  const { limits } = drawPlan('blocked-keys', new World(seed).random)
  return limits.filter(([, values]) => 'offsetsAheadMax' in values).length === 2
}

test('a run restores a limit that its plan lowers twice', { tags: ['slow'] }, async () => {
  const seed = Array.from({ length: 200 }, (_, i) => i).find(lowersWindowTwice)
  expect(seed).toBeDefined()
  const before = { ...CONSUMER_LIMITS }
  await simulatePartitions(seed!, 'blocked-keys')
  expect(CONSUMER_LIMITS).toEqual(before)
})

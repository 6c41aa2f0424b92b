import { expect, test } from 'vitest'
import { batch, PartitionFixture } from '../../../testing/partition-fixture.ts'
import { KafkaFetches } from './kafka-fetches.ts'

test('a commit skips only records that were appended in this term and never fetched', async () => {
  const at = await PartitionFixture.create()
  at.group.lead()
  const fetches = new KafkaFetches(at.replica.core)
  const skippedFrom = (offset: number) => fetches.mark({ offset, metadata: '', term: 1, generation: 1 }).skippedFrom
  for (const value of 'abc') at.append(batch(value))
  at.group.commit()
  expect(skippedFrom(3)).toBe(0)
  fetches.note(2)
  fetches.note(1)
  expect([-1, 2, 3].map(skippedFrom)).toEqual([undefined, undefined, 2])
  at.group.stepDown('open')
  at.group.lead()
  expect(skippedFrom(3)).toBeUndefined()
})

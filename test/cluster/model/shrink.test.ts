import { expect, test } from 'vitest'
import { shrink } from './shrink.ts'

const IDS = Array.from({ length: 200 }, (_, at) => at + 1)
const needing = (causes: readonly number[]) => async (ids: readonly number[]) => causes.every(id => ids.includes(id))

test('only the causes of a failure are left, even if it names other calls', async () => {
  expect(await shrink(IDS, [7, 150], needing([7, 42, 43, 199]), () => true)).toEqual([7, 42, 43, 199])
})

test('a failure that names its causes needs few runs', async () => {
  let runs = 0
  expect(await shrink(IDS, [7, 150], needing([7, 150]), () => ++runs < 6)).toEqual([7, 150])
})

test('when the time is up, the rest still fails', async () => {
  let runs = 0
  const kept = await shrink(IDS, [], needing([42, 199]), () => ++runs < 10)
  expect(kept).toEqual(expect.arrayContaining([42, 199]))
  expect(kept.length).toBeLessThan(IDS.length)
})

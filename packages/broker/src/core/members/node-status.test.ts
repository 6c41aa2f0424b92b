import { expect, test } from 'vitest'
import { levelHeldBy } from './node-status.ts'

test('holdFeatureLevel is reported only while it keeps the level from rising', () => {
  const nodes = (known: number) => [
    { node: 1, known, holds: false },
    { node: 2, known: 21, holds: true },
  ]
  expect(levelHeldBy(nodes(21), 20)).toEqual([2])
  expect(levelHeldBy(nodes(20), 20)).toEqual([])
  expect(levelHeldBy(nodes(21), 21)).toEqual([])
})

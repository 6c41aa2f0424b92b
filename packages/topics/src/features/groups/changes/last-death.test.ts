import { expect, test } from 'vitest'
import { failureCounts, lastDeathReason } from './last-death.ts'

test.each([1, 3])('the death that parks a record counts as death %i, and not as an attempt', deathsMax => {
  const stored = { attempts: 2, deaths: deathsMax - 1, dueMs: undefined, error: lastDeathReason(deathsMax) }
  expect(failureCounts(stored)).toEqual({ attempts: 1, deaths: deathsMax })
})

test('a record that its handler has parked, or that is retried afterwards, keeps its counts', () => {
  const parked = { attempts: 5, deaths: 1, dueMs: undefined, error: 'no customer' }
  expect(failureCounts(parked)).toEqual({ attempts: 5, deaths: 1 })
  const retried = { attempts: 0, deaths: 0, dueMs: 1_000, error: lastDeathReason(3) }
  expect(failureCounts(retried)).toEqual({ attempts: 0, deaths: 0 })
})

/** Crashes at every operation of recorded workloads. `pnpm disk` does the same with many more seeds. */
import { describe, expect, test } from 'vitest'
import { CRASH_MODES, exploreCrashes } from '../testing/crash-exploration.ts'
import { CrashModel, CrashViolation } from '../testing/crash-model.ts'
import { WORKLOAD_NAMES } from '../testing/crash-workloads.ts'
import { sampleVariants } from '../testing/sample.ts'

const STATES_MIN = 1_000
let states = 0

describe.each(WORKLOAD_NAMES)('after a stop at every operation: %s', workload => {
  test.each(CRASH_MODES.map(mode => [mode.name, mode] as const))('%s', { tags: ['slow'] }, async (_name, mode) => {
    const seed = 1 + CRASH_MODES.indexOf(mode) * 2
    let visited = 0
    for (const more of sampleVariants([0, 1])) visited += await exploreCrashes(workload, mode, seed + more)
    expect(visited).toBeGreaterThan(20)
    states += visited
  })
})

test(`tries at least ${STATES_MIN} crash states`, { tags: ['slow'] }, () => {
  expect(states).toBeGreaterThanOrEqual(STATES_MIN)
})

test('detects a state that no crash may produce', () => {
  const model = new CrashModel()
  const acknowledge = model.submit({ exists: true, base: 1, frames: ['a'] }, { term: 2, vote: 1 })
  model.assertPromised({ exists: false, base: 0, frames: [] }, '0/0')
  acknowledge()
  expect(() => model.assertPromised({ exists: false, base: 0, frames: [] }, '2/1')).toThrow(CrashViolation)
  expect(() => model.assertPromised({ exists: true, base: 1, frames: ['b'] }, '2/1')).toThrow(CrashViolation)
  expect(() => model.assertPromised({ exists: true, base: 1, frames: ['a'] }, '0/0')).toThrow(CrashViolation)
  model.assertPromised({ exists: true, base: 1, frames: ['a'] }, '2/1')
})

import { afterEach, expect, test, vi } from 'vitest'
import { TURNS } from './long-tests.ts'
import { secureFiles, selected } from './test-files.ts'

afterEach(() => vi.unstubAllEnvs())

test('end-to-end tests with two modes have one of them today, and the other one tomorrow', () => {
  for (const tests of ['quick', 'slow'] as const) {
    vi.stubEnv('SECURE', undefined)
    const days = ['2026-12-30', '2026-12-31'].map(day => {
      vi.stubEnv('TEST_DAY', day)
      return secureFiles(tests)
    })
    vi.stubEnv('SECURE', '1')
    const all = secureFiles(tests)
    expect(days.flat().toSorted()).toEqual(all)
    expect(Math.abs(days[0]!.length - days[1]!.length)).toBeLessThanOrEqual(1)
    vi.stubEnv('SECURE', '0')
    expect(secureFiles(tests)).toEqual([])
    expect(all).not.toContain('test/end-to-end/readme.test.ts')
  }
  expect(secureFiles('secure')).toContain('test/end-to-end/crash.test.ts')
})

test('each long file runs on one day of seven, and all other slow files every day', () => {
  vi.stubEnv('LONG_TESTS', undefined)
  const days = TURNS.map((_, turn) => {
    const day = `2030-01-0${turn + 1}`
    vi.stubEnv('TEST_DAY', day)
    return selected('slow')
  })
  vi.stubEnv('LONG_TESTS', 'all')
  const all = selected('slow')
  expect(all).toEqual(expect.arrayContaining(TURNS.flat()))
  for (const file of all)
    expect(days.filter(files => files.includes(file)).length, file).toBe(TURNS.flat().includes(file) ? 1 : TURNS.length)
})

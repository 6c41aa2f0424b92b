import { afterEach, expect, test, vi } from 'vitest'
import { samplePositions, sampleVariants, testSeed } from './sample.ts'

afterEach(() => vi.unstubAllEnvs())

test('a sample includes the first and the last position, each once', () => {
  vi.stubEnv('TEST_ALL', undefined)
  expect(samplePositions(13, 5)).toEqual([0, 5, 10, 12])
  expect(samplePositions(11, 5)).toEqual([0, 5, 10])
  expect(samplePositions(1, 5)).toEqual([0])
  expect(samplePositions(0, 5)).toEqual([])
  expect(sampleVariants(['a', 'b'])).toEqual(['a'])
})

test('TEST_ALL selects all positions and variants', () => {
  vi.stubEnv('TEST_ALL', '1')
  expect(samplePositions(4, 5)).toEqual([0, 1, 2, 3])
  expect(sampleVariants(['a', 'b'])).toEqual(['a', 'b'])
})

test('the seed is fixed unless TEST_SEED sets it', () => {
  vi.stubEnv('TEST_SEED', undefined)
  expect(testSeed()).toBe(1)
  vi.stubEnv('TEST_SEED', '42')
  expect(testSeed()).toBe(42)
  vi.stubEnv('TEST_SEED', 'random')
  expect(testSeed).toThrow('must be an integer')
})

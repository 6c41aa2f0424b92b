import { expect, test } from 'vitest'
import { sessionLifetimeMs } from './session-lifetime.ts'

test.each([
  ['ends when the token expires', 300_000, 60_000, 300_000],
  ['includes the tolerance for a token that is about to expire', 9_000, 60_000, 69_000],
  ['is what is left of the tolerance for an expired token', -50_000, 60_000, 10_000],
  ['is a whole number', 20_000.5, 0, 20_000],
  ['is not 0, which means that it has no end', 0.5, 0, 1],
  ['is not negative', -3, 0, 1],
  ['fits a timer', 365 * 86_400_000, 0, 2 ** 31 - 1],
])('a session %s', (_, leftMs, toleranceMs, lifetimeMs) => {
  const expireTimeMs = 1_000_000 + leftMs
  expect(sessionLifetimeMs({ expireTimeMs, endMs: expireTimeMs + toleranceMs }, 1_000_000)).toBe(lifetimeMs)
})

import { expect, test } from 'vitest'
import { FailedLogins } from './failed-logins.ts'
import { RateLimit } from './rate-limit.ts'

test('a rate allows a burst of one second, and what is above it has to be waited for', () => {
  let nowMs = 0
  const limit = new RateLimit(1_000, () => nowMs)
  limit.use(1_000)
  expect(limit.waitMs).toBe(0)
  limit.use(500)
  expect(limit.waitMs).toBe(500)
  nowMs = 400
  expect(limit.waitMs).toBe(100)
  nowMs = 10_000
  limit.use(1_000)
  expect(limit.waitMs).toBe(0)
  limit.use(1)
  expect(limit.waitMs).toBe(1)
})

test('no rate, no wait', () => {
  const limit = new RateLimit(0, () => 0)
  limit.use(1e9)
  expect(limit.waitMs).toBe(0)
})

test('failed logins of an address wait for longer and longer, and those of others do not', () => {
  let nowMs = 0
  const logins = new FailedLogins(() => nowMs)
  const delays = Array.from({ length: 13 }, () => logins.note('10.0.0.1'))
  expect(delays).toEqual([0, 0, 0, 0, 0, 100, 200, 400, 800, 1_000, 1_000, 1_000, 1_000])
  expect(logins.note('10.0.0.2')).toBe(0)
  nowMs = 60_001
  expect(logins.note('10.0.0.1')).toBe(0)
})

test('addresses of one IPv6 network count together', () => {
  const logins = new FailedLogins(() => 0)
  const delays = Array.from({ length: 6 }, (_, i) => logins.note(`2001:db8:1:2::${i + 1}`))
  expect(delays.at(-1)).toBe(100)
  expect(logins.note('2001:db8:1:3::1')).toBe(0)
})

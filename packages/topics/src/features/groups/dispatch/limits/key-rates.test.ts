import { expect, test } from 'vitest'
import { KeyRates, RATE_KEYS_MAX } from './key-rates.ts'

function takeAll(rates: KeyRates, key: number): number {
  let count = 0
  for (; rates.allows(key); count++) rates.took(key)
  return count
}

test.each([
  [0.5, 1, 6],
  [10, 1, 101],
  [200, 20, 2_020],
])('at %d a second a key gets %i at once, and %i in ten seconds', (perSecond, burst, all) => {
  const rates = new KeyRates()
  rates.advance(0, perSecond)
  let count = takeAll(rates, 1)
  expect([count, takeAll(rates, 2)]).toEqual([burst, burst])
  while (rates.nextMs <= 10_000)
    for (const key of rates.advance(rates.nextMs, perSecond)) count += key === 1 ? takeAll(rates, 1) : 0
  expect(count).toBe(all)
})

test('after a change of the rate a key waits as the new one says', () => {
  const rates = new KeyRates()
  rates.advance(0, 0.001)
  takeAll(rates, 1)
  expect(rates.advance(0, 1_000)).toEqual([1])
  expect(takeAll(rates, 1)).toBe(99)
  rates.advance(0, 1)
  expect([rates.allows(1), rates.nextMs]).toEqual([false, 1_000])
  expect([rates.advance(0, 0), rates.allows(1), rates.isIdle]).toEqual([[1], true, true])
})

test('a key is forgotten when it has its burst again', () => {
  const rates = new KeyRates()
  rates.advance(0, 1)
  rates.took(1)
  rates.advance(999, 1)
  expect(rates.isIdle).toBe(false)
  rates.advance(1_000, 1)
  expect(rates.isIdle).toBe(true)
})

test('of very many keys, those that were used longest ago are forgotten early', () => {
  const rates = new KeyRates()
  rates.advance(0, Number.MIN_VALUE)
  const last = 3 * RATE_KEYS_MAX
  for (let key = 1; key <= last; key++) {
    rates.took(key)
    rates.allows(key)
    rates.advance(key, Number.MIN_VALUE)
  }
  expect([...rates.refusedKeys()].length).toBeLessThanOrEqual(RATE_KEYS_MAX)
  expect([rates.allows(last - RATE_KEYS_MAX), rates.allows(last - 2 * RATE_KEYS_MAX - 2)]).toEqual([false, true])
})

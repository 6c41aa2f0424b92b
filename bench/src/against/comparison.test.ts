import { expect, test } from 'vitest'
import { isSlower, tableRow } from './comparison.ts'

const turns = (...rates: number[]) =>
  rates.map(rate => ({ recordsPerSecond: rate, serversUs: 1_000 / rate, clientUs: 2, peakMib: 100 + rate }))

test('a row compares turns in pairs, so a machine that slows down both packages changes no ratio', () => {
  expect(tableRow('read', turns(100, 400, 200, 100, 100), turns(150, 800, 400, 200, 300))).toBe(
    '| read | 100 → 300, 2.00 × (2.00–2.00) | 10.0 → 3.33, 0.50 × (0.50–0.50) | 2.00 → 2.00, 1.00 × (1.00–1.00) | 500 → 900 |',
  )
})

test('a workload is slower only if the loss lies outside of its spread', () => {
  const before = turns(100, 100, 100, 100, 100)
  expect(isSlower(before, turns(80, 90, 94, 90, 120))).toBe(true)
  expect(isSlower(before, turns(80, 90, 96, 90, 120))).toBe(false)
  expect(isSlower(before, turns(96, 96, 96, 96, 96))).toBe(false)
})

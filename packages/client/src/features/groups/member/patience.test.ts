import { expect, test } from 'vitest'
import { Patience } from './patience.ts'

test('places are kept free for twice the time that records take to come, and once for each promise', () => {
  const patience = new Patience()
  let nowMs = 1_000
  for (let i = 0; i < 30; i++) {
    patience.begin(nowMs)
    nowMs += 10
    patience.came(nowMs)
    expect(patience.isOn(nowMs)).toBe(false)
  }
  expect(patience.limitMs).toBeCloseTo(20, 0)
  expect(patience.begin(nowMs)).toBe(true)
  expect([patience.isOn(nowMs + 15), patience.isOn(nowMs + 25)]).toEqual([true, false])
  // Others have got the records: what free places did not get does not keep them free again.
  expect(patience.begin(nowMs + 25)).toBe(false)
  expect(patience.isOn(nowMs + 25)).toBe(false)
  patience.end()
  expect(patience.begin(nowMs + 25)).toBe(true)
})

test('records that come long after they were expected say little about the next ones', () => {
  const patience = new Patience()
  patience.begin(0)
  patience.came(3_600_000)
  expect(patience.limitMs).toBeLessThan(300)
})

import { expect, test } from 'vitest'
import { LogUsage } from './log-usage.ts'

test('says at least what is in the log from an offset on, and at most a hundredth of all more', () => {
  let usage = new LogUsage()
  const entries: { readonly offset: number; readonly bytes: number }[] = []
  for (let i = 0; i < 50_000; i++) {
    const entry = { offset: 10 * i, bytes: 8_000 + (i % 7) * 1_000 }
    entries.push(entry)
    usage.add(entry.offset, entry.bytes)
    if (i % 9_000 === 0) usage = new LogUsage(usage.marks)
  }
  const all = entries.reduce((sum, { bytes }) => sum + bytes, 0)
  for (const offset of [1, 5_000, 250_000, 499_990]) {
    const bytes = entries.filter(entry => entry.offset >= offset).reduce((sum, entry) => sum + entry.bytes, 0)
    expect(usage.from(offset)).toBeGreaterThanOrEqual(bytes)
    expect(usage.from(offset)).toBeLessThan(bytes + all / 100)
  }
  expect(usage.marks.length).toBeLessThan(800)
  const before = usage.from(250_000)
  usage.removeBelow(250_000)
  expect([usage.from(250_000), usage.marks.length < 100]).toEqual([before, true])
})

import { newToken } from '@millrace/credentials'
import pino from 'pino'
import { expect, test, vi } from 'vitest'
import { CallerLog } from './caller-log.ts'

// The real timers are immune to fake ones.
vi.mock(import('@millrace/record/real-timers'), async original => ({
  ...(await original()),
  setTimeout: (run: () => void, delayMs?: number) => globalThis.setTimeout(run, delayMs),
}))

function logged(): { readonly log: CallerLog; readonly lines: string[] } {
  const lines: string[] = []
  return { log: new CallerLog(pino({}, { write: line => void lines.push(line) })), lines }
}

test.each(['x', '\u0001', '😀', '"'])('a line with long texts of %j has at most 1 KB, and keeps short ones', letter => {
  const { log, lines } = logged()
  const long = letter.repeat(100_000)
  log.info({ who: 'shop', what: long, topic: long, name: long, group: long, partition: 3 }, 'an administrative call')
  expect(Buffer.byteLength(lines[0]!)).toBeLessThanOrEqual(1_000)
  expect(JSON.parse(lines[0]!)).toMatchObject({ who: 'shop', partition: 3, topic: expect.stringContaining('…') })
})

test('a text is not cut within a token', () => {
  const { log, lines } = logged()
  for (let before = 300; before < 340; before++)
    log.info({ what: `${' '.repeat(before)}${newToken()}${' '.repeat(5_000)}` }, 'a call')
  expect(lines.join()).not.toContain('millrace_')
})

test('many warnings about strangers do not displace those about an identity', () => {
  const { log, lines } = logged()
  for (let i = 0; i < 1_000; i++) log.warn({}, 'a stranger')
  log.warn({}, 'an identity', 'shop')
  expect(lines).toHaveLength(51)
})

test('a repeated line is written once a minute for each key', ({ onTestFinished }) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const { log, lines } = logged()
  for (let second = 0; second <= 60; second += 10) {
    for (const key of ['a', 'b']) log.infoOncePerMinute({}, `${key} at ${second}`, key)
    vi.advanceTimersByTime(10_000)
  }
  expect(lines.map(line => JSON.parse(line).msg)).toEqual(['a at 0', 'b at 0', 'a at 60', 'b at 60'])
})

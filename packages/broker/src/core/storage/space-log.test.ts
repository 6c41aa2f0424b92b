import type { SpaceChange } from '@millrace/log-store'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { SpaceLog } from './space-log.ts'

const MIB = 1_048_576
let lines: string[]
let log: SpaceLog

// Before the imports: the timers of Millrace are those that it finds when it is loaded.
vi.hoisted(() => vi.useFakeTimers())

beforeEach(() => {
  lines = []
  const say = (_: object, line: string): void => void lines.push(line)
  log = new SpaceLog({ info: say, warn: say } as unknown as ConstructorParameters<typeof SpaceLog>[0])
})

afterEach(() => log.stop())

function change(acceptsAppends: boolean, reason: SpaceChange['reason'] = 'reserve'): SpaceChange {
  return { acceptsAppends, freeBytes: acceptsAppends ? 900 * MIB : 200 * MIB, reserveBytes: 256 * MIB, reason }
}

test('logs at once that the disk is full, with the reason, and that it has space again', () => {
  log.changed(change(false))
  expect(lines).toEqual([expect.stringMatching(/^the disk is full: 200MiB are free, .* reserves 256MiB\. /)])
  vi.advanceTimersByTime(60_000)
  log.changed(change(true))
  expect(lines).toEqual([expect.anything(), 'the disk has space again'])
})

test.each([
  ['write', /^the disk is full: a write found no space/],
  ['quota', /^the disk is full: the disk quota .* raise the quota and restart the node/],
] as const)('names a limit that the free space does not show: %s', (reason, line) => {
  log.changed(change(false, reason))
  expect(lines).toEqual([expect.stringMatching(line)])
})

test('logs at most one line per interval on a disk at its limit', () => {
  for (let second = 0; second < 60; second++) {
    log.changed(change(false))
    log.changed(change(true))
    vi.advanceTimersByTime(1_000)
  }
  log.changed(change(false))
  vi.advanceTimersByTime(60_000)
  expect(lines.length).toBeLessThan(10)
  expect(lines.at(-1)).toMatch(/^the disk is full/)
})

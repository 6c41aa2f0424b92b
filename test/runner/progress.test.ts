import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Progress } from './progress.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test('without a terminal, a status line comes every 20 seconds at first, and less often later', () => {
  const written: string[] = []
  using progress = new Progress({ write: text => written.push(text) })
  progress.update('unit', '3 of 9 files')
  vi.advanceTimersByTime(20_000)
  expect(written).toEqual(['[20 s] running unit (3 of 9 files)\n'])
  vi.advanceTimersByTime(600_000)
  expect(written.length).toBeLessThan(15)
})

test('on a terminal, the status overwrites itself, fits the width, and gives way to other lines', () => {
  const written: string[] = []
  using progress = new Progress({ isTTY: true, columns: 19, write: text => written.push(text) })
  progress.update('unit', '3 of 9 files')
  vi.advanceTimersByTime(1_000)
  progress.print('done')
  expect(written).toEqual(['\r\x1b[K[1 s] running unit', '\r\x1b[Kdone\n'])
})

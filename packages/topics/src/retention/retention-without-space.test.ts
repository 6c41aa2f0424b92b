import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ClusterTime } from '../time/cluster-time.ts'
import { RecordAges } from '../time/record-ages.ts'
import { Retention } from './retention.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => {
  vi.restoreAllMocks()
  vi.useRealTimers()
})

test('passes are more frequent while there is no space for appends', async () => {
  let hasSpace = true
  const setTimer = (ms: number, run: () => void): { cancel(): void } => {
    const timer = setTimeout(run, ms)
    return { cancel: () => clearTimeout(timer) }
  }
  const clock = { wallMs: () => 0, monotonicMs: () => 0, uptimeMs: () => 0, setTimer }
  const log = () => undefined
  const retention = new Retention({
    clock,
    time: new ClusterTime(clock),
    ages: new RecordAges(clock, undefined, log),
    groups: () => [],
    replicas: () => [],
    configOf: () => undefined,
    consumedBefore: () => undefined,
    beforeRemoval: () => undefined,
    beforeTrim: async () => undefined,
    peerSkewsMs: async () => [],
    timing: {},
    hasSpace: () => hasSpace,
    log,
  })
  const runPass = vi.spyOn(retention, 'runPass').mockResolvedValue()
  retention.start()
  await vi.advanceTimersByTimeAsync(29_000)
  expect(runPass).toHaveBeenCalledTimes(0)
  await vi.advanceTimersByTimeAsync(1_000)
  expect(runPass).toHaveBeenCalledTimes(1)
  hasSpace = false
  await vi.advanceTimersByTimeAsync(3_000)
  expect(runPass).toHaveBeenCalledTimes(4)
  await retention.stop()
})

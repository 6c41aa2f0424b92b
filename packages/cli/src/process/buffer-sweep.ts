/**
 * Forces a minor GC whenever buffer memory has grown by some megabytes. V8 would wait for about 64 MiB, which the allocator
 * never returns (docs/decisions/0015-young-buffers.md). Use it only in a process dedicated to a node or a backup.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { setTimeout } from '@millrace/record/real-timers'

const MIB = 1_048_576
const INTERVAL_MS_MIN = 10

const LIMITS = {
  // With less growth between minor GCs, buffers of in-flight appends would survive two of them and be promoted.
  node: { growthBytesMax: 32 * MIB, intervalMsMax: 320, survivorBytesMax: Number.POSITIVE_INFINITY },
  // A backup gets its data in bursts, and its small heap makes a full collection cheap.
  backup: { growthBytesMax: 24 * MIB, intervalMsMax: 20, survivorBytesMax: 32 * MIB },
} as const

export function sweepYoungBuffers(kind: 'node' | 'backup'): void {
  // The polling interval backs off while buffer memory hardly changes. Growth that survives minor GCs forces a full one.
  const { growthBytesMax, intervalMsMax, survivorBytesMax } = LIMITS[kind]
  // After a burst, V8 would allocate writes and messages as old objects, which keep their buffers until a full collection.
  setFlagsFromString('--no-allocation-site-pretenuring')
  setFlagsFromString('--expose-gc')
  const collect: (options?: { type: 'minor' }) => void = runInNewContext('gc')
  let lastBytes = 0
  let grownBytes = 0
  let liveBytes = 0
  const check = (waitedMs: number): void => {
    const bytes = getHeapStatistics().external_memory
    const growth = bytes - lastBytes
    lastBytes = bytes
    grownBytes = growth < 0 ? 0 : grownBytes + growth
    if (grownBytes >= growthBytesMax) {
      collect({ type: 'minor' })
      grownBytes = 0
      if (getHeapStatistics().external_memory > liveBytes + survivorBytesMax) {
        collect()
        liveBytes = getHeapStatistics().external_memory
      }
    }
    const isFast = Math.abs(growth) > growthBytesMax / 4
    const nextMs = isFast ? INTERVAL_MS_MIN : Math.min(2 * waitedMs, intervalMsMax)
    setTimeout(() => check(nextMs), nextMs).unref()
  }
  check(intervalMsMax)
}

/** Timeout helper and process clocks. Every wait in the broker has a time limit, an abort signal, or both. */
import { uptime } from 'node:os'
import type { Clock } from '@millrace/raft-node'
import { clearTimeout, performance, setImmediate, setTimeout, wallMs } from '@millrace/record/real-timers'
import type { NodeClocks } from '@millrace/topics'

/** Whether the promise was fulfilled within `ms`. False if it was rejected; a later rejection is ignored. */
export function within(ms: number, promise: Promise<unknown>): Promise<boolean> {
  return new Promise(resolve => {
    const timer = setTimeout(() => resolve(false), ms)
    const end = (fulfilled: boolean) => {
      clearTimeout(timer)
      resolve(fulfilled)
    }
    promise.then(
      () => end(true),
      () => end(false),
    )
  })
}

/** Timers and clocks of this process, for packages to which they are injected. */
export const processClock: Clock & Required<NodeClocks> = {
  wallMs: () => wallMs(),
  monotonicMs: () => performance.now(),
  uptimeMs: () => uptime() * 1_000,
  nextTurn: run => void setImmediate(run),
  setTimer: (delayMs, run) => {
    const timer = setTimeout(run, delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
}

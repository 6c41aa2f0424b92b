/** Timers, clocks and what else a process can learn about its machine. Node's HTTP modules keep the timers that they find. */
import { EventEmitter, once } from 'node:events'
import fs from 'node:fs'
import os from 'node:os'
import perfHooks from 'node:perf_hooks'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import v8 from 'node:v8'
import { START_MS, worldOf } from '../simulated-world.ts'
import { currentProcess, type WorldProcess } from '../world-process.ts'
import { WorldTimer } from '../world-timer.ts'
import { replace } from './replace.ts'

type Callback = (...args: unknown[]) => void

const TIMER_MS_MAX = 0x7fff_ffff
/** A computation that watches the clock must see it move, so each reading takes this part of an event's time. */
const READING_SHARE = 0.1

function microseconds(ms = 1): number {
  return 1_000 * (ms >= 1 && ms <= TIMER_MS_MAX ? Math.trunc(ms) : 1)
}

function starter(repeats: boolean) {
  return (process: WorldProcess, run: Callback, ms?: number, ...args: unknown[]): WorldTimer =>
    new WorldTimer(process, microseconds(ms), () => run(...args), repeats)
}

for (const owner of [globalThis, timers]) {
  replace(owner, 'setTimeout', starter(false))
  replace(owner, 'setInterval', starter(true))
  replace(owner, 'setImmediate', (process, run: Callback, ...args: unknown[]) => {
    worldOf(process).lastImmediates?.push(() => process.enter(() => run(...args)))
    return new WorldTimer(process, 0, () => run(...args))
  })
  for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'])
    replace(owner, name, (_, timer?: Partial<WorldTimer> | null) => timer?.close?.())
}

replace(timerPromises, 'setTimeout', async (_, ms: number, value: unknown, options?: { signal?: AbortSignal }) => {
  const elapsed = new EventEmitter()
  setTimeout(() => elapsed.emit('elapsed'), ms)
  await once(elapsed, 'elapsed', options)
  return value
})

replace(AbortSignal, 'timeout', (_, ms: number) => {
  const controller = new AbortController()
  setTimeout(() => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')), ms)
  return controller.signal
})

replace(Date, 'now', at => START_MS + at.host.skewMs + worldOf(at).suspendedMs + Math.floor(at.nowUs / 1_000))
globalThis.Date = new Proxy(Date, {
  construct: (real, args, target) => Reflect.construct(real, args.length === 0 ? [real.now()] : args, target),
})
replace(performance, 'now', at => at.compute(at.host.eventUs * READING_SHARE) / 1_000)
replace(performance, 'eventLoopUtilization', () => ({ idle: 1, active: 0, utilization: 0 }))
replace(process.hrtime, 'bigint', ({ nowUs }) => BigInt(nowUs) * 1_000n)
for (const owner of [process, os]) replace(owner, 'uptime', at => at.nowUs / 1e6 + worldOf(at).suspendedMs / 1_000)

// The product derives limits from these figures, so they must not depend on the machine.
replace(os, 'totalmem', () => 8 * 2 ** 30)
replace(os, 'hostname', ({ host }) => host.name)
replace(process, 'constrainedMemory', () => 0)
const { readFileSync } = fs
replace(fs, 'readFileSync', (_process, ...args: Parameters<typeof readFileSync>) =>
  args[0] === '/proc/self/cgroup' ? '' : readFileSync(...args),
)
replace(process.memoryUsage, 'rss', () => 2 ** 27)
replace(v8, 'getHeapStatistics', ({ env }) => {
  const oldMiB = Number(/.*--max-old-space-size=(\d+)/.exec(env.NODE_OPTIONS ?? '')?.[1] ?? 2_048)
  return { heap_size_limit: (oldMiB + 192) * 2 ** 20 }
})
// A histogram that is never enabled sets no real timer.
const idleHistogram = Object.assign(perfHooks.createHistogram(), { enable() {}, disable() {} })
replace(perfHooks, 'monitorEventLoopDelay', () => idleHistogram)
// A worker sends its process id in its name, so the number of digits can move a window update. No real process has this one.
const realPid = process.pid
Object.defineProperty(process, 'pid', { get: () => (currentProcess() === undefined ? realPid : 9_999_999) })
const realEnv = process.env
Object.defineProperty(process, 'env', { get: () => currentProcess()?.env ?? realEnv })

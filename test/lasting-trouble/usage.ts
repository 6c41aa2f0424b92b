/** Measures what this process uses, with the nodes and clients that run in it, and checks that it stays level. */
import { subscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import { getHeapSpaceStatistics } from 'node:v8'
import { sleep } from '@millrace/record/real-timers'
import { expect, vi } from 'vitest'
import { collectGarbage } from '../../packages/record/src/testing/index.ts'

/** Until the caches are full. */
const WARM_UP_MS = 70_000
const WINDOWS = 3
const WINDOW_SECONDS = 30
/** Between two measurements of memory. */
const WEIGH_SECONDS = 15
/** By how much a count may differ between two windows. */
const SPREAD = 5
/** Tables that fill up to their limits, and what V8 learns about the code, take up to half of it. */
const GROWTH_KIB_PER_SECOND_MAX = 10

/** What one window of time has used. */
interface Usage {
  /** Attempts to connect. */
  readonly connections: number
  /** HTTP/2 calls that were begun. */
  readonly calls: number
  readonly logLines: number
  /** The fewest that were open: a leak raises that number, and a call in progress does not. */
  readonly sockets: number
  /** The fewest that were set. */
  readonly timers: number
  /** What was alive, at equal intervals. */
  readonly memoryKiB: readonly number[]
}

const totals = { connections: 0, calls: 0, logLines: 0 }
let openSockets = 0

function countUntilClosed(message: unknown): void {
  const { socket } = message as { socket: Socket }
  openSockets++
  socket.once('close', () => openSockets--)
}

subscribe('net.server.socket', countUntilClosed)
subscribe('net.client.socket', countUntilClosed)
subscribe('net.client.socket', () => totals.connections++)
subscribe('http2.client.stream.created', () => totals.calls++)

/** The destination for the logs of the nodes. */
export const countedLog = { write: (): void => void totals.logLines++ }

/** Without compiled code, which grows for as long as V8 optimises. */
async function aliveKiB(): Promise<number> {
  await collectGarbage()
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name))
  const heapBytes = spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0)
  return Math.round((heapBytes + process.memoryUsage().arrayBuffers) / 1_024)
}

async function measureWindow(): Promise<Usage> {
  const before = { ...totals }
  let sockets = Number.POSITIVE_INFINITY
  let timers = Number.POSITIVE_INFINITY
  const memoryKiB: number[] = []
  for (let second = 1; second <= WINDOW_SECONDS; second++) {
    await sleep(1_000)
    sockets = Math.min(sockets, openSockets)
    timers = Math.min(timers, vi.getTimerCount())
    if (second % WEIGH_SECONDS === 0) memoryKiB.push(await aliveKiB())
  }
  return {
    connections: totals.connections - before.connections,
    calls: totals.calls - before.calls,
    logLines: totals.logLines - before.logLines,
    sockets,
    timers,
    memoryKiB,
  }
}

/**
 * Lets the trouble last, and compares the last window with the first.
 *
 * @returns the last window
 */
export async function expectLevelUsage(): Promise<Usage> {
  await sleep(WARM_UP_MS)
  const windows: Usage[] = []
  while (windows.length < WINDOWS) windows.push(await measureWindow())
  const first = windows[0]!
  const last = windows.at(-1)!
  const all = windows.map(window => JSON.stringify(window)).join('\n')
  // Trouble that was reported is not reported again and again.
  expect.soft(last.logLines, `logLines in\n${all}\n`).toBeLessThanOrEqual(SPREAD)
  for (const count of ['sockets', 'timers'] as const)
    expect.soft(last[count], `${count} in\n${all}\n`).toBeLessThanOrEqual(first[count] + SPREAD)
  // Waits between attempts are random.
  for (const count of ['connections', 'calls'] as const)
    expect.soft(last[count], `${count} in\n${all}\n`).toBeLessThanOrEqual(1.1 * first[count] + 2 * SPREAD)
  const growth = medianStep(windows) / WINDOW_SECONDS
  expect.soft(growth, `memory in\n${all}\n`).toBeLessThanOrEqual(GROWTH_KIB_PER_SECOND_MAX)
  return last
}

/**
 * Compares each measurement with the same one of the window before, because memory rises and falls within a window. A leak shows
 * in each step. V8 frees or allocates megabytes of its own in a few of them.
 */
function medianStep(windows: readonly Usage[]): number {
  const steps = windows
    .slice(1)
    .flatMap(({ memoryKiB }, before) => memoryKiB.map((kiB, at) => kiB - windows[before]!.memoryKiB[at]!))
  return steps.toSorted((a, b) => a - b)[Math.floor((steps.length - 1) / 2)]!
}

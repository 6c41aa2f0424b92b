/** Measures what the nodes and clients of a world use, and checks that it stays level. */
import assert from 'node:assert/strict'
import { subscribe } from 'node:diagnostics_channel'
import { getHeapSpaceStatistics } from 'node:v8'
import { sleep } from '@millrace/record/real-timers'
import { collectGarbage } from '../../../packages/record/src/testing/index.ts'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'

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
  /** The fewest sockets and files that were open: a leak raises that number, and a call in progress does not. */
  readonly resources: number
  /** The fewest that were set. */
  readonly timers: number
  /** What was alive, at equal intervals. */
  readonly memoryKiB: readonly number[]
}

let calls = 0
subscribe('http2.client.stream.created', () => calls++)

/** Without compiled code, which grows for as long as V8 optimises. */
async function aliveKiB(withBuffers: boolean): Promise<number> {
  await collectGarbage()
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name))
  const heapBytes = spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0)
  return Math.round((heapBytes + (withBuffers ? process.memoryUsage().arrayBuffers : 0)) / 1_024)
}

async function measureWindow(world: SimulatedWorld, withBuffers: boolean): Promise<Usage> {
  const before = { connections: world.ports.dialled(), calls, logLines: world.logLines }
  let resources = Number.POSITIVE_INFINITY
  let timers = Number.POSITIVE_INFINITY
  const memoryKiB: number[] = []
  for (let second = 1; second <= WINDOW_SECONDS; second++) {
    await sleep(1_000)
    resources = Math.min(resources, world.usage.resources)
    timers = Math.min(timers, world.usage.timers)
    if (second % WEIGH_SECONDS === 0) memoryKiB.push(await world.hold('weigh', () => aliveKiB(withBuffers)))
  }
  return {
    connections: world.ports.dialled() - before.connections,
    calls: calls - before.calls,
    logLines: world.logLines - before.logLines,
    resources,
    timers,
    memoryKiB,
  }
}

/**
 * Lets the trouble last, and compares the last window with the first.
 *
 * @param options.apart the distance of the windows whose memory is compared. The run takes that many times as long
 */
export async function assertLevelUsage(world: SimulatedWorld, { withBuffers = true, apart = 1 } = {}): Promise<void> {
  await sleep(WARM_UP_MS)
  const windows: Usage[] = []
  while (windows.length < WINDOWS * apart) windows.push(await measureWindow(world, withBuffers))
  const first = windows[0]!
  const last = windows.at(-1)!
  const all = windows.map(window => JSON.stringify(window)).join('\n')
  const assertAtMost = (what: string, value: number, max: number): void => assert.ok(value <= max, `${what} in\n${all}`)
  // Trouble that was reported is not reported again and again.
  assertAtMost('logLines', last.logLines, SPREAD)
  for (const count of ['resources', 'timers'] as const) assertAtMost(count, last[count], first[count] + SPREAD)
  // Waits between attempts are random.
  for (const count of ['connections', 'calls'] as const)
    assertAtMost(count, last[count], 1.1 * first[count] + 2 * SPREAD)
  assertAtMost('memory', medianStep(windows, apart) / (apart * WINDOW_SECONDS), GROWTH_KIB_PER_SECOND_MAX)
}

/**
 * Compares each measurement with the same one of an earlier window, because memory rises and falls within a window. A leak shows
 * in each step. V8 frees or allocates megabytes of its own in a few of them.
 */
function medianStep(windows: readonly Usage[], apart: number): number {
  const steps = windows
    .slice(apart)
    .flatMap(({ memoryKiB }, before) => memoryKiB.map((kiB, at) => kiB - windows[before]!.memoryKiB[at]!))
  return steps.toSorted((a, b) => a - b)[Math.floor((steps.length - 1) / 2)]!
}

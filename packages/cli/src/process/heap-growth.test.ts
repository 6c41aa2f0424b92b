// @module-tag slow
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

const MODULE = new URL('heap-growth.ts', import.meta.url).href
const MIB = 1_048_576

/** Keeps 32 MiB alive, and replaces it ten times, slowly enough for the old arrays to be promoted. */
const SCRIPT = `
  import { GCProfiler, setFlagsFromString } from 'node:v8'
  import { limitHeapGrowth } from '${MODULE}'
  setFlagsFromString('--heap-growing-percent=200')
  const notice = process.env.IS_LIMITED === 'true' ? limitHeapGrowth() : undefined
  const profiler = new GCProfiler()
  profiler.start()
  const kept = []
  for (let made = 0; made < 5_120; made++) kept[made % 512] = new Array(8_192).fill(0.5)
  const sizes = profiler.stop().statistics.map(({ beforeGC }) => beforeGC.heapStatistics.usedHeapSize)
  process.stdout.write(JSON.stringify({ notice, peakBytes: Math.max(...sizes) }))`

/** Keeps many young objects alive, which makes V8 grow the semi-spaces. The pauses let timers run. */
const YOUNG_SCRIPT = `
  import { getHeapSpaceStatistics } from 'node:v8'
  import { setTimeout } from 'node:timers/promises'
  import { limitYoungGeneration } from '${MODULE}'
  limitYoungGeneration()
  const youngBytes = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size
  const kept = []
  const sizes = []
  let pausedAt = 0
  for (let made = 0; made < 50_000; made++) {
    kept[made % 2_048] = new Array(1_024).fill(0.5)
    sizes.push(youngBytes())
    if (sizes.at(-1) < 1.5 * pausedAt) continue
    pausedAt = sizes.at(-1)
    await setTimeout(300)
  }
  // While V8 marks the heap, it lets the young generation exceed its size.
  process.stdout.write(JSON.stringify({ usualBytes: sizes.sort((a, b) => a - b)[sizes.length / 2] }))`

function run(script: string, flags: readonly string[], env = {}) {
  const args = ['--conditions=millrace-source', '--single-threaded-gc', ...flags, '--input-type=module', '-']
  const options = { input: script, encoding: 'utf8', env: { ...process.env, NODE_OPTIONS: '', ...env } } as const
  return JSON.parse(execFileSync(process.execPath, args, options))
}

function runWithHeap(mib: number, isLimited = true): { notice?: string; peakBytes: number } {
  return run(SCRIPT, [`--max-old-space-size=${mib}`, '--max-semi-space-size=1'], { IS_LIMITED: String(isLimited) })
}

test('a node collects its heap early, and gets a line for its log if the heap is small', () => {
  const [small, large, unlimited] = [runWithHeap(512), runWithHeap(1_024), runWithHeap(1_024, false)]
  expect([small.notice, large.notice]).toEqual([expect.stringContaining('limited to 515 MiB'), undefined])
  expect(small.peakBytes).toBeLessThan(large.peakBytes)
  expect(large.peakBytes).toBeLessThan(0.75 * unlimited.peakBytes)
})

test('the two semi-spaces stop growing at 16 MiB each, unless the operator has set their size', () => {
  expect(run(YOUNG_SCRIPT, []).usualBytes).toBeLessThan(40 * MIB)
  expect(run(YOUNG_SCRIPT, ['--max-semi-space-size=64']).usualBytes).toBeGreaterThan(60 * MIB)
})

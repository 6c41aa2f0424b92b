import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

const MODULE = new URL('./v8.ts', import.meta.url).href
const BUFFER_BYTES = 262_144

/** Runs `first` and then `work` in a process. @returns how often it collected its whole heap */
function wholeCollections(first: string, work: string, flags: readonly string[] = []): number {
  const script = `
    import { PerformanceObserver, constants } from 'node:perf_hooks'
    import { collectYoungBuffersFirst } from '${MODULE}'
    let whole = 0
    new PerformanceObserver(list => {
      for (const { detail } of list.getEntries()) if (detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) whole++
    }).observe({ entryTypes: ['gc'] })
    ${first}
    ${work}
    await new Promise(resolve => setTimeout(resolve, 50))
    process.stdout.write(String(whole))`
  const args = [...flags, '--input-type=module-typescript', '-e', script]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect(stderr).toBe('')
  return Number(stdout)
}

/** Allocates 2 GiB of buffers, and keeps the newest. */
const churnBuffers = (keptBytes: number): string => `
    const kept = new Array(${keptBytes / BUFFER_BYTES}).fill(undefined)
    for (let made = 0; made < 8192; made++) {
      const buffer = Buffer.allocUnsafeSlow(${BUFFER_BYTES})
      buffer[0] = 1
      if (kept.length > 0) kept[made % kept.length] = buffer
      if (made % 8 === 0) await new Promise(resolve => setImmediate(resolve))
    }`

/** Keeps 48 MiB on the heap, and allocates 1 GiB of arrays that die at once. */
const CHURN_OBJECTS = `
    const array = () => new Array(8192).fill(0.5)
    globalThis.kept = Array.from({ length: 768 }, array)
    for (let made = 0; made < 16384; made++) {
      globalThis.last = array()
      if (made % 8 === 0) await new Promise(resolve => setImmediate(resolve))
    }`

test.each([
  ['that die at once', 0],
  ['that live as long as in the tail cache', 32 * 1024 * 1024],
])('buffers %s do not make V8 collect the whole heap', { tags: ['slow'] }, (_, keptBytes) => {
  const before = wholeCollections('', churnBuffers(keptBytes))
  expect(before).toBeGreaterThan(10)
  expect(wholeCollections('collectYoungBuffersFirst()', churnBuffers(keptBytes))).toBeLessThan(before / 2)
})

test('a small heap beside a large young generation is not marked continuously', { tags: ['slow'] }, () => {
  const flags = ['--max-old-space-size=160', '--min-semi-space-size=64', '--max-semi-space-size=64']
  const before = wholeCollections('', CHURN_OBJECTS, flags)
  expect(before).toBeGreaterThan(10)
  expect(wholeCollections('collectYoungBuffersFirst()', CHURN_OBJECTS, flags)).toBeLessThan(before / 2)
})

test('this V8 knows what it is asked for', () => {
  const script = `
    import { collectYoungBuffersFirst, optimiseSooner } from '${MODULE}'
    collectYoungBuffersFirst()
    optimiseSooner()`
  const args = ['--input-type=module-typescript', '-e', script]
  const { stderr, status } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect({ stderr, status }).toEqual({ stderr: '', status: 0 })
})

/**
 * V8 tuning for processes that mostly move records. The flags are process-wide, so importing this module changes
 * nothing; an application that owns its process opts in, as the `millrace` command does.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/**
 * The V8 version of Node 24; older ones lack the flags. There is no upper bound: a newer V8 reports an unknown flag on
 * stderr, which is better than a silent slowdown.
 */
const V8_MAJOR_MIN = 13
/** The V8 version of Node 26, from which on the garbage collector has a separate growth factor for buffers. */
const BUFFER_FACTOR_V8 = { major: 14, minor: 6 } as const
/** How far the heap, including buffers, may grow beyond its size after the last full collection. */
const GROWTH_PERCENT = 200
/**
 * V8 starts marking when the headroom below its next limit is smaller than the young generation (up to 64 MiB,
 * regardless of `--max-old-space-size`). A small heap would be marked continuously, so marking starts at a percentage
 * of the headroom instead.
 */
const SMALL_HEAP = { bytesMax: 768 * 1_048_576, markingPercent: 50 } as const

/**
 * Tunes V8's garbage collector for short-lived off-heap buffers (docs/decisions/0015-young-buffers.md). Call it first
 * at startup. Does nothing before Node 24.
 *
 * By default V8 marks the whole heap after every 64 MiB of new buffers, even if they are already dead. These flags
 * count buffers towards the heap limit and set that limit to three times the live size, so young-generation collections
 * free nearly all buffers first. Other allocations may grow the heap to that limit too.
 */
export function collectYoungBuffersFirst(): void {
  setV8Flags('--external-memory-accounted-in-global-limit', `--heap-growing-percent=${GROWTH_PERCENT}`)
  if (isV8From(BUFFER_FACTOR_V8)) setV8Flags(`--external-memory-max-growing-factor=${1 + GROWTH_PERCENT / 100}`)
  if (getHeapStatistics().heap_size_limit <= SMALL_HEAP.bytesMax)
    setV8Flags(`--incremental-marking-soft-trigger=${SMALL_HEAP.markingPercent}`)
}

/**
 * Makes V8 optimise hot functions after about a quarter of its default call count, so that the first minute is as fast
 * as later ones. Call it after startup, which compilation would otherwise slow down. Does nothing before Node 24.
 */
export function optimiseSooner(): void {
  setV8Flags('--invocation-count-for-maglev=100', '--invocation-count-for-turbofan=500')
}

function setV8Flags(...flags: readonly string[]): void {
  if (isV8From({ major: V8_MAJOR_MIN, minor: 0 })) for (const flag of flags) setFlagsFromString(flag)
}

function isV8From(version: { readonly major: number; readonly minor: number }): boolean {
  const [major = 0, minor = 0] = process.versions.v8.split('.').map(Number)
  return major > version.major || (major === version.major && minor >= version.minor)
}

/**
 * Settings of V8 for a process that mostly moves records. They last for the whole process, so importing
 * this module changes nothing: a program that owns its process calls them, as the `millrace` command does.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/**
 * The V8 of Node 24. Older ones lack the flags. There is no upper bound: a later V8 that lacks a flag says so on standard error,
 * which is better than a process that is slower without a word.
 */
const V8_MAJOR_MIN = 13
/** From the V8 of Node 26 on, buffers have a growth factor of their own. */
const BUFFER_FACTOR_V8 = { major: 14, minor: 6 } as const
/** Above what the last collection of the whole heap has left, buffers included. */
const GROWTH_PERCENT = 200
/**
 * V8 starts marking when the room below its next limit is smaller than the young generation, which has up to 64 MiB whatever
 * `--max-old-space-size` says. A small heap is then marked continuously, so it starts at a share of that room instead.
 */
const SMALL_HEAP = { bytesMax: 768 * 1_048_576, markingPercent: 50 } as const

/**
 * Suits V8's collector to memory that is mostly buffers outside of the heap, and to buffers that die soon:
 * docs/decisions/0015-young-buffers.md. To be called before anything else; before Node 24 it does nothing.
 *
 * By default V8 marks the whole heap for each 64 MiB of new buffers, however many of them have died. With buffers counted in
 * the limit of the heap, and that limit at three times of what a collection has left, the collections of the young, which
 * come anyway, find nearly all of them first. The heap may grow to that limit, too, by whatever else the program keeps.
 */
export function collectYoungBuffersFirst(): void {
  setV8Flags('--external-memory-accounted-in-global-limit', `--heap-growing-percent=${GROWTH_PERCENT}`)
  if (isV8From(BUFFER_FACTOR_V8)) setV8Flags(`--external-memory-max-growing-factor=${1 + GROWTH_PERCENT / 100}`)
  if (getHeapStatistics().heap_size_limit <= SMALL_HEAP.bytesMax)
    setV8Flags(`--incremental-marking-soft-trigger=${SMALL_HEAP.markingPercent}`)
}

/**
 * Functions that are called again and again are optimised after a quarter of V8's default number of calls, so that
 * the first minute is as fast as later ones. To be called when a process has started: before, its start would wait for
 * the compiler. Before Node 24 it does nothing.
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
